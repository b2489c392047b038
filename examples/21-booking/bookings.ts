/** The server plays every role. Its store is the application's only state. */
import { type } from "aura-choreography/dsl";
import type { TimeSource } from "aura-choreography/runtime";
import { ask, serve } from "aura-choreography/server";
import type { Bank } from "./bank.ts";
import { booking } from "./generated/booking.protocol.ts";

export type Bookings = ReturnType<typeof serveBookings>;
export type Status = NonNullable<Awaited<ReturnType<typeof statusOf>>>;

const retry = { attempts: 8, delay: "2s" } as const;

export function serveBookings(store: string, bank: Bank, time: TimeSource) {
  return serve(booking, {
    store,
    time,
    // A transfer that keeps failing waits for `bookings.retry(id)`.
    role: ["guest", "host", "platform", "provider", "agent"],
    user: type<string>(),
    actions: ({ users }) => ({
      guest: { Offer: ask, Cancel: ask, Complaint: ask },
      host: { "Accept | Counter | Decline": ask, Counter: ask },
      agent: { Ruling: ask },
      provider: {
        // `undo` also receives a payment that arrives after its booking has ended. Two webhooks can
        // report one payment, so the payment's id is the idempotency key.
        Paid: {
          run: ask,
          undo: ({ payment }) => bank.refund({ payment, idempotencyKey: `undo-${payment}` }),
        },
      },
      platform: {
        Refund: {
          retry,
          run: async ({ Offer, Paid, Ruling, idempotencyKey }) => {
            const euros = Math.min(Ruling?.euros ?? 0, Offer.euros);
            if (euros > 0) await bank.refund({ payment: Paid.payment, euros, idempotencyKey });
            return { euros };
          },
        },
        Payout: {
          retry,
          run: async ({ Offer, Refund, idempotencyKey }) => {
            const euros = Offer.euros - Refund.euros;
            if (euros > 0) await bank.payOut({ to: users?.["host"] ?? "", euros, idempotencyKey });
            return { euros };
          },
        },
      },
    }),
  });
}

/** Returns the data for a user's status page, or `undefined` if the booking is not theirs. */
export async function statusOf(bookings: Bookings, id: string, user: string) {
  const [[session], history, prompts] = await Promise.all([
    bookings.list({ id, user }),
    bookings.history(id, { user }),
    bookings.prompts({ id, user }),
  ]);
  return session && { session, history, prompts };
}
