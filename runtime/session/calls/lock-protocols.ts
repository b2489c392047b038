/** Names of the protocols that take and release the account's operation locks. */
export const TAKE_LOCK = "take-lock";
export const GIVE_LOCK = "give-lock";
