/** The rules that `call-log.ts` checks, each with a way to switch it off, and the violation that must follow. */
import { vi } from "vitest";
import * as rerun from "../../../runtime/session/actions/rerun.ts";
import { Effects } from "../../../runtime/session/journal/effects.ts";
import * as ran from "../../../runtime/session/journal/ran.ts";
import { CALLED_AGAIN, LOST_INPUT, NOT_IN_RAN } from "./call-log.ts";

export const CALL_RULES = [
  {
    rule: "an action that has answered is not called again",
    switchOff: () => vi.spyOn(rerun, "needsRerun").mockReturnValue(true),
    violation: CALLED_AGAIN,
  },
  {
    rule: "an action starts only when its inputs are stored",
    switchOff: () => vi.spyOn(Effects.prototype, "whenDurable").mockReturnValue(undefined),
    violation: LOST_INPUT,
  },
  {
    rule: "a failed session lists the actions that have run",
    switchOff: () => vi.spyOn(ran, "noteRun").mockReturnValue(() => undefined),
    violation: NOT_IN_RAN,
  },
];
