/** Advice in the errors that a client gets when its session ends without a result. */

export const CONNECT_AGAIN = "Call connect again to start a new session";

export const CHECK_FIRST =
  "A side effect, such as a payment, may have happened. Find out before you repeat the request";
