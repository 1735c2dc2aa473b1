/* suite.h -- the integration tests, each a function over a cluster of real processes.
 *
 * A test gets a cluster of three nodes. A SHARED test gets one that runs and is left running for
 * the others: it stops no node, and its keys have a prefix of their own. The rest get their OWN,
 * which is prepared but not started, and ends with the test.
 *
 * Tests of what a client sees have the flag SHARDS, and run a second time on the middle shard of
 * three. It has slots 5461 to 10921, and forwards other keys to two shards of one node. The tests
 * without the flag concern one Raft group: its members, elections, clocks, memory and files. So do
 * the change feed tests, which need the order and positions of one log.
 *
 * A test with the flag ALONE fails if other load stops its leader for seconds.
 */
#ifndef QUORUM_TESTS_INTEGRATION_SUITE_H
#define QUORUM_TESTS_INTEGRATION_SUITE_H

#include "lib/cluster.h"

/* indexes.c */
void test_own_writes_are_read_elsewhere(struct cluster *cluster);
void test_locks_have_fencing_tokens(struct cluster *cluster);

/* clients.c */
void test_every_node_answers_and_agrees(struct cluster *cluster);
void test_local_reads(struct cluster *cluster);
void test_connection_commands(struct cluster *cluster);
void test_client_kill(struct cluster *cluster);
void test_big_and_binary(struct cluster *cluster);
void test_password(struct cluster *cluster);
void test_limits(struct cluster *cluster);
void test_greedy_client(struct cluster *cluster);
void test_begun_command_takes_little_more(struct cluster *cluster);

/* large.c */
void test_large_values(struct cluster *cluster);

/* scripts.c */
void test_long_scripts(struct cluster *cluster);
void test_debugged_scripts(struct cluster *cluster);
void test_stop_with_debugged_script(struct cluster *cluster);

/* monitors.c */
void test_monitors(struct cluster *cluster);
void test_monitor_that_does_not_read(struct cluster *cluster);

/* streams.c */
void test_bytes_one_by_one(struct cluster *cluster);
void test_long_pipeline(struct cluster *cluster);
void test_replies_stay_with_their_client(struct cluster *cluster);

/* types.c */
void test_picks_are_the_same_everywhere(struct cluster *cluster);
void test_elements_are_the_same_everywhere(struct cluster *cluster);
void test_elements_survive_a_restart(struct cluster *cluster);
void test_transactions_on_every_node(struct cluster *cluster);
void test_transactions_while_the_leader_is_killed(struct cluster *cluster);

/* pubsub.c */
void test_messages_come_in_one_order_everywhere(struct cluster *cluster);
void test_messages_outlast_the_leader(struct cluster *cluster);
void test_a_subscriber_that_does_not_read_is_cut_off(struct cluster *cluster);

/* change_feeds.c */
void test_change_feeds_under_kills(struct cluster *cluster);
void test_change_feed_by_http(struct cluster *cluster);

/* blocked.c */
void test_waiters_on_every_node_get_each_element_once(struct cluster *cluster);
void test_nothing_is_popped_for_who_left(struct cluster *cluster);
void test_a_wait_outlasts_the_leader(struct cluster *cluster);

/* ends.c */
void test_shutdown_alone(struct cluster *cluster);
void test_shutdown_of_each(struct cluster *cluster);
void test_clients_end_themselves(struct cluster *cluster);

/* kills.c */
uint32_t kills_wanted(uint32_t otherwise); /* KILLS of the environment */
void test_leader_killed_under_writers(struct cluster *cluster);

/* service.c */
void test_service_manager(struct cluster *cluster);
void test_service_manager_of_a_new_cluster(struct cluster *cluster);
void test_health_of_nodes_in_trouble(struct cluster *cluster);

/* retries.c */
void test_retried_writes_are_done_once(struct cluster *cluster);

/* restarts.c */
void test_restart_of_one_two_all(struct cluster *cluster);
void test_restart_behind_the_memory(struct cluster *cluster);
void test_rolling_restart_under_load(struct cluster *cluster);
void test_stop_hands_leadership_over(struct cluster *cluster);
void test_cluster_of_one(struct cluster *cluster);
void test_members_by_address_alone(struct cluster *cluster);

/* pauses.c */
void test_paused_leader(struct cluster *cluster);
void test_paused_leader_with_lease(struct cluster *cluster);
void test_disconnect_in_flight(struct cluster *cluster);
void test_brief_faults_cause_no_error(struct cluster *cluster);

/* majority.c */
void test_majority_lost(struct cluster *cluster);

/* expiry.c */
void test_expiry_is_the_same_everywhere(struct cluster *cluster);
void test_expiry_while_a_follower_sleeps(struct cluster *cluster);
void test_stepped_wall_clock(struct cluster *cluster);

/* eviction.c */
void test_eviction_is_the_same_everywhere(struct cluster *cluster);
void test_without_eviction_writes_are_refused(struct cluster *cluster);

/* memory.c */
void test_smallest_member_limits_the_data(struct cluster *cluster);

/* founding.c */
void test_growing_by_a_list(struct cluster *cluster);
void test_joining_by_a_list(struct cluster *cluster);
void test_founding_nothing(struct cluster *cluster);
void test_bootstrap_by_two_of_three(struct cluster *cluster);
void test_late_founder(struct cluster *cluster);
void test_awaited_founder(struct cluster *cluster);

/* moves.c */
void test_moved_one_by_one(struct cluster *cluster);
void test_moved_all_at_once(struct cluster *cluster);
void test_moved_without_log(struct cluster *cluster);
void test_moved_without_data(struct cluster *cluster);

/* strangers.c */
void test_other_cluster(struct cluster *cluster);
void test_new_cluster_of_same_names(struct cluster *cluster);
void test_duplicate(struct cluster *cluster);
void test_wrong_data_directory(struct cluster *cluster);

/* damage.c */
void test_damaged_row_alone(struct cluster *cluster);
void test_damaged_files_alone(struct cluster *cluster);
void test_damaged_row(struct cluster *cluster);
void test_damaged_wal(struct cluster *cluster);
void test_cut_wal(struct cluster *cluster);
void test_removed_files(struct cluster *cluster);

/* members.c */
void test_grow_shrink_replace(struct cluster *cluster);
void test_leader_removes_itself(struct cluster *cluster);
void test_removed_node(struct cluster *cluster);
void test_unknown_leader(struct cluster *cluster);
void test_last_founder_wiped(struct cluster *cluster);
void test_majority_is_kept(struct cluster *cluster);
void test_second_never_comes(struct cluster *cluster);
void test_rapid_add_and_remove(struct cluster *cluster);
void test_kills_in_changes(struct cluster *cluster);
void test_join(struct cluster *cluster);

/* members_refused.c */
void test_refused_changes(struct cluster *cluster);
void test_quorum_command(struct cluster *cluster);

/* recovery.c */
void test_recover(struct cluster *cluster);
void test_backup_and_restore(struct cluster *cluster);
void test_kills_in_restore(struct cluster *cluster);
void test_backup_series(struct cluster *cluster);
void test_verify(struct cluster *cluster);
void test_status(struct cluster *cluster);

/* watching.c */
void test_watching(struct cluster *cluster);

/* past.c */
void test_any_moment(struct cluster *cluster);

/* past_scripts.c */
void test_restored_scripts(struct cluster *cluster);

/* snapshots.c */
void test_saving(struct cluster *cluster);
void test_log_is_bounded(struct cluster *cluster);
void test_start_equals_live(struct cluster *cluster);
void test_kills_while_saving(struct cluster *cluster);
void test_kills_in_merges(struct cluster *cluster);

/* transfer.c */
void test_far_behind_under_writers(struct cluster *cluster);
void test_slow_transfer_under_load(struct cluster *cluster);
void test_two_far_behind(struct cluster *cluster);
void test_transfer_resumes(struct cluster *cluster);
void test_killed_receiver_resumes(struct cluster *cluster);
void test_killed_sender_resumes(struct cluster *cluster);
void test_transfer_over_spoilt_wire(struct cluster *cluster);
void test_spoilt_copy(struct cluster *cluster);
void test_kills_in_transfer(struct cluster *cluster);
void test_stops_in_transfer(struct cluster *cluster);

/* ways_back.c */
void test_wiped_node(struct cluster *cluster);
void test_wiped_node_does_not_count(struct cluster *cluster);
void test_old_image(struct cluster *cluster);
void test_old_image_does_not_count(struct cluster *cluster);
void test_old_image_after_the_leader(struct cluster *cluster);

/* diverged.c */
void test_divergence(struct cluster *cluster);

/* disks.c */
void test_nearly_full_disk(struct cluster *cluster);
void test_kept_log_gives_way(struct cluster *cluster);
void test_all_disks_nearly_full(struct cluster *cluster);
void test_full_disk(struct cluster *cluster);
void test_start_on_full_disk(struct cluster *cluster);
void test_slow_disk(struct cluster *cluster);
void test_hung_disks(struct cluster *cluster);

/* zones.c */
void test_zones(struct cluster *cluster);

#endif
