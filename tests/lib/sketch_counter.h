/* sketch_counter.h -- one counter that a JSON document, two filters and three sketches all hold.
 *
 * The script increments it in all six keys, and returns the new count, or a text if they disagree.
 * KEYS are in the order of sketch_counter_reads. ARGV[1] is the number, from 1, of the key that is
 * created with about 300 KB, so that snapshots have it in parts and moves in pieces. With ARGV[2]
 * the script ends in SKETCH_COUNTER_UNDONE.
 */
#ifndef QUORUM_TESTS_LIB_SKETCH_COUNTER_H
#define QUORUM_TESTS_LIB_SKETCH_COUNTER_H

#define SKETCH_COUNTER_SCRIPT                                                                      \
    "local c,j,b,f,m,t,d=redis.call,unpack(KEYS) "                                                 \
    "local function size(i,small,large) return ARGV[1]+0==i and large or small end "               \
    "if c('exists',j)==0 then c('json.set',j,'$','{\"n\":0,\"log\":[]}') "                         \
    "for i=1,size(1,1,150) do c('json.set',j,'$.p'..i,'\"'..('x'):rep(2000)..'\"') end "           \
    "c('bf.reserve',b,'1e-9',size(2,4,55000)) c('cf.reserve',f,size(3,16,300000),'expansion',2) "  \
    "c('cms.initbydim',m,size(4,9,19000),4) c('topk.reserve',t,2,size(5,9,9500),4,'0.9') "         \
    "c('tdigest.create',d,'compression',size(6,10,3000)) "                                         \
    "end "                                                                                         \
    "local n=c('json.numincrby',j,'.n',1)+0 "                                                      \
    "c('cf.add',f,n) c('topk.add',t,'n') c('tdigest.add',d,n) "                                    \
    "local all={c('json.arrappend',j,'.log',n),c('bf.add',b,n)*c('bf.card',b),c('cf.info',f)[8],"  \
    "c('cms.incrby',m,'n',1)[1],c('topk.count',t,'n')[1],c('tdigest.rank',d,'1e9')[1]} "           \
    "if ARGV[2] then c('info') end "                                                               \
    "for i=1,6 do if all[i]~=n then return KEYS[i]..' has '..all[i]..', not '..n end end "         \
    "return n"

/* A script that writes may not call INFO, so its writes are undone. */
#define SKETCH_COUNTER_UNDONE "-ERR A script cannot both write"

enum { SKETCH_COUNTER_KEYS = 6, SKETCH_COUNTER_CUCKOO = 2 };

/* For each key, a command that returns the count, alone or in an array: its name, and what follows
 * the key. The cuckoo filter's takes a number that was counted, and returns 1. */
static const char *const sketch_counter_reads[SKETCH_COUNTER_KEYS][2] = {
    {"JSON.ARRLEN", " $.log"}, {"BF.CARD", ""},      {"CF.EXISTS", " "},
    {"CMS.QUERY", " n"},       {"TOPK.COUNT", " n"}, {"TDIGEST.RANK", " 1e9"}};

#endif
