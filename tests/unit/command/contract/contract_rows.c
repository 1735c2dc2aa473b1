/* contract_rows.c -- see contract_rows.h. */
#include "unit/command/contract/contract_rows.h"

const struct contract_row contract_rows[VALUE_TYPE_COUNT] = {
    [VALUE_TYPE_STRING] = {"SET @ text", "SETRANGE @ 200000 end", "APPEND @ ~", 10,
                           "APPEND @ #;SETRANGE @ 2 #"},
    [VALUE_TYPE_LIST] = {"RPUSH @ a b c", "RPUSH @ a b c", "RPUSH @ ~ # # # # # # #", 600,
                         "RPUSH @ # ~;LPUSH @ #;LSET @ 2 #;LPOP @"},
    [VALUE_TYPE_HASH] = {"HSET @ a 1 b 2", "HSET @ a 1", "HSET @ a# ~ b# 1 c# 2 d# 3 e# 4 f# 5",
                         600, "HSET @ x# 1 y# 2;HINCRBY @ a 1;HDEL @ x#"},
    [VALUE_TYPE_SET] = {"SADD @ a b", "SADD @ a", "SADD @ ~ b# c# d# e# f#", 600,
                        "SADD @ x# y#;SREM @ x# a"},
    [VALUE_TYPE_ZSET] = {"ZADD @ 1 a 2 b", "ZADD @ 1 a", "ZADD @ # ~ 1 b# 2 c# 3 d# 4 e# 5 f#", 600,
                         "ZADD @ # x# 2 y#;ZINCRBY @ 0.5 a;ZREM @ x#"},
    [VALUE_TYPE_STREAM] = {"XADD @ 0-1 a 1;XGROUP CREATE @ g 0",
                           "XADD @ 0-1 a 1;XGROUP CREATE @ g 0",
                           "XADD @ #-1 a ~;XADD @ #-2 a 1;XADD @ #-3 a 2", 600,
                           "XADD @ #-1 a 1;XADD @ #-2 b 2;XDEL @ #-1;XGROUP SETID @ g #-1"},
    [VALUE_TYPE_JSON] = {"JSON.SET @ $ {\"n\":1,\"a\":[1,2.5],\"o\":{\"s\":\"x\"}}",
                         "JSON.SET @ $ {\"n\":1,\"a\":[1,2.5],\"o\":{\"s\":\"x\"}}",
                         "JSON.ARRAPPEND @ $.a {\"id\":#,\"text\":\"~\"};JSON.SET @ $.o.k# \"~\"",
                         600,
                         "JSON.NUMINCRBY @ $.n 1;JSON.ARRAPPEND @ $.a # \"~\";JSON.DEL @ $.a[0];"
                         "JSON.STRAPPEND @ $.o.s \"y\";JSON.MERGE @ $.o {\"m#\":[true,null]}"},
    [VALUE_TYPE_BLOOM] = {"BF.RESERVE @ 0.001 10;BF.ADD @ a", "BF.RESERVE @ 0.001 150000",
                          "BF.MADD @ a# b#", 50, "BF.MADD @ x# y#;BF.ADD @ z#"},
    [VALUE_TYPE_CUCKOO] = {"CF.RESERVE @ 16 EXPANSION 2;CF.ADD @ a", "CF.RESERVE @ 250000",
                           "CF.INSERT @ ITEMS a# b#", 50, "CF.INSERT @ ITEMS x# y#;CF.DEL @ x#"},
    [VALUE_TYPE_CMS] = {"CMS.INITBYDIM @ 20 3", "CMS.INITBYDIM @ 20000 4", "CMS.INCRBY @ a# #", 50,
                        "CMS.INCRBY @ x# 1 a 2"},
    [VALUE_TYPE_TOP_K] = {"TOPK.RESERVE @ 3 8 3 0.9;TOPK.ADD @ a", "TOPK.RESERVE @ 20 10000 4 0.9",
                          "TOPK.ADD @ a# ~", 50, "TOPK.INCRBY @ x# #;TOPK.ADD @ a"},
    [VALUE_TYPE_T_DIGEST] = {"TDIGEST.CREATE @ COMPRESSION 10;TDIGEST.ADD @ 1",
                             "TDIGEST.CREATE @ COMPRESSION 5000",
                             "TDIGEST.ADD @ #.0 #.1 #.2 #.3 #.4 #.5 #.6 #.7 #.8 #.9 -#.1 -#.2 -#.3 "
                             "-#.4 -#.5 -#.6 -#.7 -#.8 -#.9 -#",
                             1000, "TDIGEST.ADD @ # 0.#"},
    [VALUE_TYPE_SUGGESTIONS] =
        {"FT.SUGADD @ Lima 1;FT.SUGADD @ a 2 PAYLOAD p", "FT.SUGADD @ a 1",
         "FT.SUGADD @ A# 1 PAYLOAD ~;FT.SUGADD @ b~ #;FT.SUGADD @ c# 2", 600,
         "FT.SUGADD @ a 0.1 INCR;FT.SUGADD @ x# 1;FT.SUGADD @ Y# # PAYLOAD ~;"
         "FT.SUGADD @ Y# -# INCR;FT.SUGDEL @ x#"},
    [VALUE_TYPE_SERIES] =
        {"TS.ADD @ 0 1 DUPLICATE_POLICY SUM LABELS room 1",
         "TS.CREATE @ DUPLICATE_POLICY SUM LABELS room 1",
         "TS.MADD @ #10 0.#1 @ #20 -#.7 @ #31 #e90 @ #50 0.3# @ #79 -#e-9 @ #80 #.3", 5000,
         "TS.ADD @ 5 #;TS.MADD @ #98 1 @ #99 2;TS.DEL @ #99 #99"},
};
