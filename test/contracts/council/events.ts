/** A declared event, for a step whose payload is passed. */
import { z } from "zod";
import { event } from "../../../dsl/index.ts";

export const Voted = event("Voted", z.object({ yes: z.boolean() }), "device");
