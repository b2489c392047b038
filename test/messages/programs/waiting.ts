/** Waits: how many, by the clock, and for how long. */
import { choreography, many, one, type } from "../../../dsl/index.ts";
import {
  AbortResharing as abort,
  FinalizeResharing as event,
} from "../../../protocols/resharing/events.ts";

const open = choreography("waiting", {
  roles: { a: one, b: many },
  session: "Commit*",
  params: type<{ readonly quorum: number; readonly topic: string }>(),
  abort,
});
const payload = () => ({ packageHash: new Uint8Array(32) });

open.collect("Commit", { by: "b", event, payload, atLeast: "quorum", within: 1 });
open.collect("Commit", { by: "b", event, payload, atLeast: "topic", within: 1 }); // mistake
open.collect("Commit", { by: "b", event, payload, atLeast: "most", within: 1 }); // mistake
open.collect("Commit", { by: "b", event, payload, atLeast: 2, within: 1 });
open.collect("Commit", { by: "b", event, payload, atLeast: 2 }); // mistake
open.collect("Commit", { by: "b", event, payload, atLeast: 2, within: "quorum" });
open.collect("Commit", { by: "b", event, payload, atLeast: 2, within: "topic" }); // mistake
open.collect("Commit", { by: "b", event, payload, atLeast: 2, within: ({ turn }) => 2 ** turn });
open.collect("Commit", { by: "b", event, payload, atLeast: 2, within: ({ self }) => 1 }); // mistake
open.collect("Commit", { by: "b", event, payload, atLeast: 2, within: "30s" });
open.collect("Commit", { by: "b", event, payload, atLeast: 2, within: "30 sec" }); // mistake
