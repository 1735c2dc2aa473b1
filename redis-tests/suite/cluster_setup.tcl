# cluster_setup.tcl -- runs one unit of Redis's tests/cluster against Quorum; cluster.py starts it.
#
#     tclsh cluster_setup.tcl UNIT QUORUM PORTS SKIPPED      in a copy of the suite's tests/cluster
#
# The units keep their assertions. Only what builds or changes the topology is replaced:
#
# - Each master is a shard. A shard with a replica gets a third voter, because two nodes cannot
#   elect a leader after one has died. That voter has leader-priority 0, and the units do not see it.
#   If restarts of the other two have made it the leader, assert_cluster_state transfers its leadership.
# - A restart lasts until the node has seen a leader, because the node refuses CLUSTER NODES before.
# - CLUSTER ADDSLOTS and SETSLOT NODE become QUORUM MOVE-SLOTS.
# - CONFIG SET appendonly no, which only speeds up Redis's shutdown, is not sent.

lassign $argv ::unit ::quorum ::free_ports ::skipped
source cluster.tcl
source ../instances.tcl
source ../../support/cluster.tcl

# ---- Nodes ----

proc take_port {} {
    set ::free_ports [lassign $::free_ports port]
    return $port
}

# The suite calls this again to restart an instance.
proc exec_instance {type name cfgfile} {
    exec $::quorum {*}$::node_options($name) >>& $name.log &
}

proc await {what condition} {
    for {set end [expr {[clock seconds] + 60}]} {[clock seconds] < $end} {after 20} {
        if {![catch {uplevel 1 [list expr $condition]} is_so] && $is_so} return
    }
    fail "waited in vain until $what"
}

proc connect {port} {
    await "port $port is open" {[set link [redis 127.0.0.1 $port]] ne {}}
    $link reconnect 1
    return $link
}

# names: those of the shard's nodes. The first one is made the leader.
proc start_shard {names} {
    set peers {}
    foreach name $names {
        set raft($name) [take_port]
        set ::redis_port($name) [take_port]
        lappend peers $name=127.0.0.1:$raft($name)
    }
    foreach name $names {
        set options [list --id=$name --data=$name --bind=127.0.0.1 --port=$raft($name) \
            --http=[take_port] --redis=$::redis_port($name) --peers=[join $peers ,] \
            --cluster-enabled=yes --disk-reserve=0]
        if {[string match voter_* $name]} {lappend options --leader-priority=0}
        if {[string match 16-* $::unit]} {lappend options --cluster-redirect=yes}
        if {[info exists ::first_raft]} {lappend options --shard-of=127.0.0.1:$::first_raft}
        set ::node_options($name) $options
        lappend ::pids [set ::node_pid($name) [exec_instance redis $name {}]]
    }
    set first [lindex $names 0]
    if {![info exists ::first_raft]} {set ::first_raft $raft($first)}
    set link [connect $::redis_port($first)]
    await "$first leads" {[status $link raft_role] eq "leader" || [$link quorum transfer $first] eq ""}
    await "$first has registered" {[dict get [$link quorum shards] standing] ne "joining"}
    $link close
}

# Instances are numbered as the suite expects: first the masters, then a replica for each.
proc start_cluster {masters replicas} {
    for {set i 0} {$i < $masters} {incr i} {
        set replica [expr {$masters + $i}]
        start_shard [expr {$i < $replicas ? "redis_$i redis_$replica voter_$i" : "redis_$i"}]
    }
    set ::cluster_master_nodes $masters
    set ::cluster_replica_nodes $replicas
    for {set i 0} {$i < $masters + $replicas} {incr i} {
        set port $::redis_port(redis_$i)
        lappend ::redis_instances \
            [list pid $::node_pid(redis_$i) host 127.0.0.1 port $port link [connect $port]]
    }
    settle
}

rename restart_instance start_again
proc restart_instance {type id} {
    start_again $type $id
    await "instance $id has seen a leader" {[R $id cluster myid] ne {}}
}

rename assert_cluster_state assert_reported_state
proc assert_cluster_state {state} {
    assert_reported_state $state
    for {set i 0} {$i < $::cluster_replica_nodes} {incr i} {
        set link [connect $::redis_port(voter_$i)]
        set heir redis_[expr {[instance_is_killed redis $i] ? $::cluster_master_nodes + $i : $i}]
        await "voter_$i follows" {[status $link raft_role] eq "follower" || [$link quorum transfer $heir] eq ""}
        $link close
    }
}

# ---- Slots ----

proc slot_map {id} {
    set view [R $id quorum shards]
    foreach move [dict get $view moves] {
        if {[dict get $move phase] ne "ended"} {error "a move runs"}
    }
    lmap shard [dict get $view shards] {
        if {![dict get $shard online] || [dict get $shard purging]} {error "a shard is busy"}
        dict get $shard slots
    }
}

proc settle {} {
    foreach_redis_id id {
        await "instance $id knows all shards and slots" {
            [llength [slot_map $id]] == $::cluster_master_nodes && [slot_map $id] eq [slot_map 0]
        }
    }
}

# Moves slots that have one owner to the shard of an instance, unless they are there.
proc move_slots {slots id} {
    set shard [dict get [R $id quorum shards] shard]
    for {set tries 0} {[R $id cluster slot-stats slotsrange {*}[lrepeat 2 [lindex $slots 0]]] eq {}} {} {
        assert {[incr tries] <= 5}
        R $id quorum move-slots [join $slots ,] $shard
        settle
    }
}

proc instance_of_node {node} {
    foreach_redis_id id {
        if {[R $id cluster myid] eq $node} {return $id}
    }
    fail "no instance has the ID $node"
}

rename ::redis::__dispatch__ ::redis::__send__
proc ::redis::__dispatch__ {link method args} {
    switch -glob -- [string tolower "$method [lindex $args 0] [lindex $args 2]"] {
        "cluster addslots *" {
            set port [lindex $::redis::addr($link) 1]
            move_slots [lrange $args 1 end] [get_instance_id_by_port redis $port]
        }
        "cluster setslot node" {move_slots [lindex $args 1] [instance_of_node [lindex $args 3]]}
        "cluster setslot migrating" - "cluster setslot importing" {}
        "config set no" {assert_equal appendonly [lindex $args 1]}
        default {return [::redis::__send__ $link $method {*}$args]}
    }
    return OK
}

proc create_cluster {masters replicas} {
    start_cluster $masters $replicas
    cluster_allocate_slots $masters
    assert_cluster_state ok
}

proc cluster_create_with_continuous_slots {masters replicas} {
    start_cluster $masters $replicas
    cluster_allocate_with_continuous_slots $masters
    assert_cluster_state ok
}

# ---- Running ----

proc test {name code} {
    if {$name in $::skipped} {
        puts "\n\[ignore\]: $name"
    } elseif {[catch {uplevel 1 $code} error]} {
        puts "\n\[err\]: $name\n$::errorInfo"
        exit 1
    } else {
        puts "\n\[ok\]: $name"
    }
}

# The other units create their cluster themselves.
if {[string match 00-* $::unit]} {start_cluster 5 0}
source ../tests/$::unit.tcl
if {[string match 04-* $::unit]} {
    # The unit does not notice a resharding that fails.
    test "(Quorum) Every resharding has moved its slots" {
        assert_equal done [lsort -unique [exec cat reshardings]]
    }
}
puts "\n\[end\]"
