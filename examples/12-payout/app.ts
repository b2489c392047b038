/** The application after an upgrade. `aura freeze choreography.ts --as v1` ran before the fee was raised. */
import type { Home } from "aura-choreography";
import { withVersions } from "aura-choreography";
import { payout as v1 } from "./frozen/payout.v1/index.ts";
import { payout } from "./generated/payout.protocol.ts";
import type { Services } from "./services.ts";

/**
 * Stores the bank's payment reference. After a crash, it may be called again with the same
 * reference.
 */
export type Book = (invoice: string, reference: string) => void;

/**
 * Call on each device after `Home.open`. It answers new payouts and resumes interrupted ones.
 *
 * @returns a function that starts a payout from this device
 */
export function servePayouts(
  home: Home,
  inputs: Services,
  book: Book,
  protocol = withVersions(payout, v1),
): (invoice: string, approver: string) => Promise<unknown> {
  const booking = (invoice: string) => (receipt: { readonly reference: string }) =>
    book(invoice, receipt.reference);
  // The starter chooses who plays each role. No device may approve a payout that it has asked for.
  home.handle(protocol, ({ from, players: { server, approver }, session }) =>
    server.id === from && approver.id !== from
      ? { inputs, save: booking(session.params.invoice) }
      : { decline: "a payout needs the approval of another device of this account" },
  );
  return (invoice, approver) => {
    const participants = { server: home.id, approver };
    return home.start(protocol, {
      participants,
      params: { invoice },
      inputs,
      save: booking(invoice),
    }).result;
  };
}
