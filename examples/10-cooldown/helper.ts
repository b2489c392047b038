/** Whoever helps the new device in. */
import { accepted, rejected } from "aura-choreography/dsl";
import type { Verdict } from "aura-choreography/dsl";
import type { NameDevice } from "./events.ts";

export function name({ params: { device } }: { readonly params: NameDevice }): NameDevice {
  return { device };
}

/** It is the device that was shown to the owners. */
export function isSame({ device }: NameDevice, { Ask }: { readonly Ask: NameDevice }): Verdict {
  return device === Ask.device ? accepted : rejected("OtherDevice", "nobody was shown this device");
}
