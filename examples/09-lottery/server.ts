/** The actions of a lottery server: commit, reveal, verify the other reveals, and draw. */
import { equalBytes } from "@noble/curves/utils.js";
import { sha256 } from "@noble/hashes/sha2.js";
import { bytesToHex, utf8ToBytes } from "@noble/hashes/utils.js";
import { accepted, rejected } from "aura-choreography/dsl";
import type { ActionContext, Collected, Judged, PayloadOf, Verdict } from "aura-choreography/dsl";
import type { CommitNumber, RevealNumber } from "./events.ts";

export interface Lottery {
  /** The players' names, with one entry per ticket. */
  readonly tickets: readonly string[];
}

type Drawing = Pick<ActionContext<Lottery, unknown>, "self" | "session" | "entropy">;

export function reveal({ entropy }: Pick<Drawing, "entropy">): PayloadOf<typeof RevealNumber> {
  return { number: entropy("number")(32) };
}

export function commit(context: Drawing): PayloadOf<typeof CommitNumber> {
  const { session, self } = context;
  return { commitment: commitmentTo(reveal(context).number, session, self) };
}

/**
 * Hashes a number with the session and its author, so that no server can copy another's commitment.
 */
function commitmentTo(number: Uint8Array, session: string, author: string): Uint8Array {
  return hashOf("aura/example/lottery/v1", session, author, bytesToHex(number));
}

/** JSON keeps the fields apart, so different lists never have the same encoding. */
function hashOf(...fields: readonly string[]): Uint8Array {
  return sha256(utf8ToBytes(JSON.stringify(fields)));
}

interface Committed {
  readonly session: string;
  readonly Commit: Collected<PayloadOf<typeof CommitNumber>>;
}

export function matches(
  { number }: PayloadOf<typeof RevealNumber>,
  { session, author, earlier }: Committed & Judged<Committed>,
): Verdict {
  const commitment = earlier("Commit")?.commitment;
  const isSame =
    commitment !== undefined && equalBytes(commitment, commitmentTo(number, session, author));
  return isSame ? accepted : rejected("BadOpening", "it is not the number of its commitment");
}

/**
 * Draws the winning ticket from the hash of all numbers. The draw is random if at least one number
 * is.
 */
export function draw({
  params,
  Reveal,
}: {
  readonly params: Lottery;
  readonly Reveal: Collected<PayloadOf<typeof RevealNumber>>;
}): string | undefined {
  const all = hashOf(
    "aura/example/lottery/draw/v1",
    ...Reveal.map(({ payload }) => bytesToHex(payload.number)),
  );
  // The modulo bias of a 256-bit number is negligible.
  return params.tickets[Number(BigInt(`0x${bytesToHex(all)}`) % BigInt(params.tickets.length))];
}
