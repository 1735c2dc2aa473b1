/* test_store_cipher.c -- the sizes of encrypted objects. */
#include "cli/store/store_cipher.h"

#include "lib/unit.h"

UNIT_TEST(store_cipher, an_encrypted_object_is_listed_with_the_size_of_its_contents)
{
    for (uint64_t size = 1; size < UINT64_C(3) * STORE_CHUNK_BYTES; size++) {
        const uint64_t stored =
            STORE_HEADER_BYTES + size + (size / STORE_CHUNK_BYTES + 1) * STORE_TAG_BYTES;
        if (store_cipher_plain_size(stored) != size ||
            store_cipher_plain_size(stored - 1) >= size) {
            CU_FAIL_FATAL("the size is wrong");
        }
    }
    CU_ASSERT_EQUAL(store_cipher_plain_size(STORE_HEADER_BYTES - 1), 0);
}
