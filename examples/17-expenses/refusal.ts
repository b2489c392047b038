/** Maps the errors of `start` and `answer` that a request caused to HTTP responses. */
import { ProtocolError } from "aura-choreography/server";

export interface Refusal {
  readonly status: 200 | 403 | 404 | 409 | 422;
  readonly message: string;
  readonly issues?: ProtocolError["issues"];
}

/**
 * Returns the HTTP status and message for an error that the request caused, and rethrows any other.
 */
export function refusalOf(error: unknown): Refusal {
  if (!(error instanceof ProtocolError) || error.reason === "Closed") throw error;
  const { code, reason, issues } = error;
  if (reason === "UnknownSession") return { status: 404, message: "There is no such claim." };
  if (code === "NotAdmitted") return { status: 403, message: "That is not yours to answer." };
  // The server has stored the late webhook, so the provider need not send it again.
  if (reason === "TooLate") return { status: 200, message: "Received, but too late." };
  if (code === "InvalidState")
    return { status: 409, message: "That was already answered, or has expired." };
  if (code === "InvalidInput")
    return { status: 422, message: "That was not saved. Check it and send it again.", issues };
  throw error;
}
