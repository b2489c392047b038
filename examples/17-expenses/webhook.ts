/** The provider's webhook answers the step `Settled`. */
import { Hono } from "hono";
import { bearerAuth } from "hono/bearer-auth";
import * as z from "zod";
import type { Claims } from "./claims.ts";
import { refusalOf } from "./refusal.ts";

/** The webhook's envelope. `data` is validated by the contract's schema instead. */
const envelope = z.object({ id: z.string(), reference: z.string(), data: z.unknown() });

export function webhook(claims: Claims, token: string): Hono {
  return new Hono().post("/", bearerAuth({ token }), async (c) => {
    const event = envelope.safeParse(await c.req.json().catch(() => undefined));
    if (!event.success) return c.json({ message: "Send JSON with id, reference and data." }, 400);
    const { id, reference, data } = event.data;
    // With a key, a repeated delivery does nothing, and one that overtakes the payout's reply is kept.
    const refusal = await claims.answer(reference, "Settled", data, { key: id }).catch(refusalOf);
    return refusal ? c.json(refusal, refusal.status) : c.text("Received\n");
  });
}
