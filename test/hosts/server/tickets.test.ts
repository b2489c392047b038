/** Which tickets stay in a manifest that takes answers without end. */
import { expect, it } from "vitest";
import type { Inbox } from "../../../hosts/server/state/manifest.ts";
import { EMPTY_INBOX, withAnswer, withTaken } from "../../../hosts/server/state/inbox.ts";
import { TICKET_BYTES } from "../../../hosts/server/state/tickets.ts";

const slot = { party: "server", role: "carrier", step: "Scan" };

function ticketsOf(kind: keyof typeof TICKET_BYTES, count: number): string[] {
  return Array.from({ length: count }, (_, at) => `${at}`.padStart(2 * TICKET_BYTES[kind], "0"));
}

function answerOf(ticket: string) {
  return { ...slot, ticket, value: "1", at: 0 };
}

function afterTaking(tickets: readonly string[], first: Inbox = EMPTY_INBOX): Inbox {
  return tickets
    .map(answerOf)
    .reduce((inbox, answer) => withTaken(withAnswer(inbox, answer), answer), first);
}

it("keeps the last 1,000 keys, however many answers without a key follow", () => {
  const [keyed, random] = [ticketsOf("keyed", 1100), ticketsOf("random", 1100)];
  const { tickets } = afterTaking([...keyed, ...random]);
  expect(tickets).toEqual([...keyed.slice(-1000), ...random.slice(-128)]);
});

it("keeps the ticket of an answer that no role has taken yet", () => {
  const [waiting = "", ...later] = ticketsOf("random", 300);
  const { tickets } = afterTaking(later, withAnswer(EMPTY_INBOX, answerOf(waiting)));
  expect(tickets).toEqual([waiting, ...later.slice(-128)]);
});

it("keeps the tickets of one write in which every member answers several prompts", () => {
  const random = ticketsOf("random", 4 * 63);
  const asked = random.map((party) => ({ ...slot, party, taken: [] }));
  expect(afterTaking(random, { ...EMPTY_INBOX, asked }).tickets).toEqual(random);
});
