/** The size of a voting key's path, which every reader of events checks. */

export const DEPTH = 10;
/** The longest path without a certificate. */
export const MAX_TREE_PATH = 16;
/** In 32-byte words: the next root, the signature (two words), the certifying key and its path. */
export const CERTIFICATE = 4 + DEPTH;
export const MAX_RENEWALS = 31;
export const MAX_PATH = MAX_RENEWALS * CERTIFICATE + DEPTH;
