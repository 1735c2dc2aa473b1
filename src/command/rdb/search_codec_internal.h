/* search_codec_internal.h -- the numbers in RediSearch's encoding of an index. */
#ifndef QUORUM_COMMAND_RDB_SEARCH_CODEC_INTERNAL_H
#define QUORUM_COMMAND_RDB_SEARCH_CODEC_INTERNAL_H

#include "command/rdb/search_codec.h"

enum index_flag {
    INDEX_OFFSETS = 0x1,
    INDEX_FIELD_FLAGS = 0x2,
    INDEX_STOP_WORDS = 0x8,
    INDEX_FREQUENCIES = 0x10,
    INDEX_HIGHLIGHTS = 0x40,
    INDEX_WIDE = 0x80,
    INDEX_SYNONYMS = 0x100,
    INDEX_TEMPORARY = 0x200,
    INDEX_PHONETIC = 0x400,
    INDEX_SKIPS_SCAN = 0x1000,
    INDEX_RENAMES_FIELDS = 0x4000,
    INDEX_VECTORS = 0x8000,
    INDEX_SUFFIX_TRIE = 0x10000,
};

enum field_option {
    OPTION_SORTABLE = 0x1,
    OPTION_NO_STEMS = 0x2,
    OPTION_UNINDEXED = 0x4,
    OPTION_PHONETIC = 0x8,
    OPTION_UNNORMALIZED = 0x20,
    OPTION_SUFFIX_TRIE = 0x40,
    OPTION_EMPTY = 0x100,
    OPTION_MISSING = 0x200,
};

enum {
    VERSION_TIERED = 22,
    VERSION_INDEX_ALL = 24,
    VERSION_VAMANA = 25,
    VERSION_RERANK = 27,
    PHASE_BEFORE_KEYS = 1,
    /* The other types are the bits of enum field_type. */
    TYPE_GEOSHAPE = 32,
    TAG_CASE_SENSITIVE = 0x1,
    TAG_TRIMMED = 0x2,
    /* A graph with a buffer in front of it. */
    ALGORITHM_TIERED = 2,
    ALGORITHM_VAMANA = 3,
    NARROW_TEXT_FIELDS_MAX = 32,
    NO_TEXT_ID = 0xffff,
    NO_TIMEOUT = -1000,
    VECTOR_BLOCK = 1024, /* RediSearch's default of INITIAL_CAP and BLOCK_SIZE */
};

#endif
