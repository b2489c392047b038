/** A schema whose stored value differs from the value that roles read. */
import * as z from "zod";

export const dateText = z.string().transform((text) => new Date(text));
