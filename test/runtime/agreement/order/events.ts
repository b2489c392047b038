import { z } from "zod";
import { event } from "../../../../dsl/index.ts";
import { abortPayload } from "../../../../runtime/schema.ts";

const cents = z.string().transform((euros) => Number(euros) * 100);

export const orderParams = z.object({ fee: cents, patience: z.number().default(500) });
export const Quote = event("Quote", z.object({ price: cents, due: z.date() }), "device");
export const Payment = event("Payment", z.object({ id: z.bigint() }), "device");
export const AbortOrder = event("AbortOrder", abortPayload, "device");
