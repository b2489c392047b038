/**
 * Bounds the tickets that a manifest keeps. A ticket is the id of an answer to a prompt, by which a
 * repeat is detected: a hash of its idempotency key, or else random. Every write includes them, and
 * a stream can have unlimited answers.
 */
import type { Inbox } from "./manifest.ts";

/**
 * The lengths of tickets (ids of answers to prompts), which tell those hashed from an idempotency
 * key from random ones. Earlier releases gave all tickets the keyed length.
 */
export const TICKET_BYTES = { keyed: 12, random: 8 } as const;

/** The number of most recent answers with an idempotency key whose repeats are recognised. */
const MAX_KEYED = 1000;
/**
 * The number of random tickets (ids of answers without an idempotency key) to keep beyond one per
 * party's step that has had a prompt. Such a ticket is needed only until its call has learnt
 * whether its write took effect.
 */
const SPARE_RANDOM = 128;

/**
 * Returns the tickets (ids that detect a repeated answer) to keep: the most recent keyed and random
 * ones, and those of all answers that are still in the inbox.
 */
export function keptTickets({ tickets, answers, asked }: Inbox): readonly string[] {
  const waiting = new Set(answers.map(({ ticket }) => ticket));
  const left = { keyed: MAX_KEYED, random: asked.length + SPARE_RANDOM };
  const isKept = (ticket: string): boolean => {
    const kind = ticket.length === 2 * TICKET_BYTES.keyed ? "keyed" : "random";
    return (left[kind] -= 1) >= 0 || waiting.has(ticket);
  };
  return tickets.toReversed().filter(isKept).toReversed();
}
