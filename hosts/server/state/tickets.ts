/** Which tickets of answers a manifest keeps. Each write of the session repeats them, and a stream has no last answer. */
import type { Inbox } from "./manifest.ts";

/** The length tells the two kinds apart. Earlier releases made all tickets as long as a keyed one. */
export const TICKET_BYTES = { keyed: 12, random: 8 } as const;

/** How many answers with a key are recognised as repeats. */
const MAX_KEYED = 1000;
/**
 * A random ticket only tells a call in progress whether its own write took effect. Meanwhile every slot may get an
 * answer, and this many more may come.
 */
const SPARE_RANDOM = 128;

export function keptTickets({ tickets, answers, asked }: Inbox): readonly string[] {
  const waiting = new Set(answers.map(({ ticket }) => ticket));
  const left = { keyed: MAX_KEYED, random: asked.length + SPARE_RANDOM };
  const isKept = (ticket: string): boolean => {
    const kind = ticket.length === 2 * TICKET_BYTES.keyed ? "keyed" : "random";
    return (left[kind] -= 1) >= 0 || waiting.has(ticket);
  };
  return tickets.toReversed().filter(isKept).toReversed();
}
