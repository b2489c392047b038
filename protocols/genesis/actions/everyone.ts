/** The final check of distributed key generation, which every device runs. */
import { requireNoComplaint } from "../../dealing.ts";
import type { Confirmed } from "../context.ts";

/** Fails the session if a member has proved that it received an invalid share. */
export function verify({ Deal, Confirm }: Pick<Confirmed, "Deal" | "Confirm">): true {
  requireNoComplaint(Deal, Confirm);
  return true;
}
