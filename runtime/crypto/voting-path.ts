/**
 * Size limits on the Merkle path of a forward-secure voting key (see `voting-key.ts`), which every
 * reader of events checks. A tree of this depth has keys for 1,024 heights, and a renewal
 * certificate links it to the next tree.
 *
 * A device signs its votes with a separate key for each *height*, the sequence number of the
 * account's membership configuration. Each vote carries the path that proves its key: one
 * certificate for each used-up tree, and then the sibling hashes in the current tree. All lengths
 * count 32-byte words.
 */

export const DEPTH = 10;
/** The maximum length of a voting key's Merkle path that has no renewal certificate. */
export const MAX_TREE_PATH = 16;
/**
 * The length of a renewal certificate in 32-byte words: the next root, the signature (two words),
 * the certifying key and its path.
 */
export const CERTIFICATE = 4 + DEPTH;
export const MAX_RENEWALS = 31;
export const MAX_PATH = MAX_RENEWALS * CERTIFICATE + DEPTH;
