/** The group signer for an application's own `DeviceAgent`. */
import type { DeviceAgent } from "../../runtime/session/open/agent.ts";
import type { Group } from "../../runtime/session/send/group.ts";
import { countersigner } from "./countersigner.ts";
import type { CountersigningOptions } from "./countersigner.ts";
import { GroupRequests } from "./group-requests.ts";

/** Makes a device one of those who sign for its account: `new DeviceAgent({ …, group: countersigning({ … }) })`. */
export function countersigning(options: CountersigningOptions): (agent: DeviceAgent) => Group {
  return countersigner(options, () => ({ GroupRequests }));
}
