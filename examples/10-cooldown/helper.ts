/** The actions of the helper, the role that asks to admit the new device. */
import { accepted, rejected } from "aura-choreography/dsl";
import type { Verdict } from "aura-choreography/dsl";
import type { NameDevice } from "./events.ts";

export function name({ params: { device } }: { readonly params: NameDevice }): NameDevice {
  return { device };
}

/** Accepts the admission only for the device that was shown to the owners. */
export function isSame({ device }: NameDevice, { Ask }: { readonly Ask: NameDevice }): Verdict {
  return device === Ask.device ? accepted : rejected("OtherDevice", "nobody was shown this device");
}
