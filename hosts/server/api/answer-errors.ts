/** The errors with which `service.answer` refuses an answer. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { ErrorPlace } from "../../../dsl/errors/errors.ts";
import { closedBranchError } from "../../../runtime/session/actions/check-answer.ts";
import { versionsOf } from "../../../runtime/session/open/versions.ts";
import type { AnyProtocol } from "../../../runtime/session/parties/requirements.ts";
import { askedSteps } from "../options/asked-steps.ts";
import { MAX_WAITING_ANSWERS } from "../state/answers.ts";
import { branchesOf } from "../state/choices.ts";
import { labelOf } from "../state/inbox.ts";
import type { Slot } from "../state/manifest.ts";
import { versionGone } from "../state/refusals.ts";
import type { Objection, Routing } from "../state/routing.ts";
import { quoted } from "./arguments.ts";

const SHOW_PROMPTS = "Show the user the current prompts from service.prompts";
/**
 * The error for each reason why an answer is refused. `keyed` is for a keyed answer that would decide
 * a choice without naming its prompt.
 */
const OBJECTIONS = {
  reassigned: {
    code: "NotAdmitted",
    what: "the role has just been reassigned to another user",
    todo: SHOW_PROMPTS,
  },
  keyReused: {
    code: "InvalidInput",
    reason: "KeyReused",
    what: "another step or member of the session has had this key, and a key counts only once",
    todo: 'If this repeats that answer, as a redelivered payment does, drop it and refund nothing. Otherwise send it with a key of its own, such as step + ":" + id',
  },
  ended: {
    what: "the session no longer accepts answers",
    todo: "See service.result for how it has ended",
  },
  malformed: { code: "InvalidInput", what: "the promptId or turn is invalid", todo: SHOW_PROMPTS },
  left: { what: "this member has left the session", todo: SHOW_PROMPTS },
  closed: {
    what: "the prompt is not open: it was answered, has closed, or has not opened yet",
    todo: `${SHOW_PROMPTS}. Only for a webhook that may come early, pass key without promptId, and turn in a loop: it then answers the next such prompt`,
  },
  late: {
    reason: "TooLate",
    what: "the answer is too late: its prompt was answered or has closed, or the session has ended",
    todo: "Do not send it again. If its step is once, the answer goes to the step's undo or to onOrphan",
  },
  unnamed: {
    what: "the step can be asked more than once, so this answer may be meant for another prompt",
    todo: "Put the prompt's promptId into the form or the request, and pass it with the answer",
  },
  staleTurn: {
    what: "several prompts of the step have had the same turn, so this answer may be meant for an earlier one",
    todo: "Put the prompt's promptId into the form or the request, and pass it with the answer",
  },
  full: {
    reason: "LimitExceeded",
    what: `${MAX_WAITING_ANSWERS} answers, or 4 MiB of them, already wait for the session's prompts, undo or onOrphan`,
    todo: "Send this one again later",
  },
  unrouted: {
    what: "an earlier release stored the choice's prompt, and its role cannot run now",
    todo: "Answer the choice itself, or answer again when the session is no longer blocked",
  },
  keyed: {
    what: "an answer with a key decides a choice only with the choice's promptId, and this branch has no prompt of its own to wait for",
    todo: "Pass the promptId of the choice's prompt too, from service.prompts or onPrompt. Or answer the choice's own step, with the branch's name as the value",
  },
} as const satisfies Record<Exclude<Objection, "outdated" | "branchClosed"> | "keyed", unknown>;

/** Adds to the error of a misdirected answer that the server will settle it. */
export function asRecorded({ code, reason, what, todo, where }: ProtocolError): ProtocolError {
  const fate =
    "Do not refund this answer: unless it is sent again and counts, it goes to the step's undo or to onOrphan";
  return new ProtocolError({ code, reason, what, todo: `${todo}. ${fate}`, where });
}

export function refusalError(
  name: Objection | "keyed",
  where: ErrorPlace & { readonly protocol: string },
  { slot, prompt }: Partial<Routing> = {},
): ProtocolError {
  if (name === "outdated") return new ProtocolError(versionGone(where.protocol));
  if (name !== "branchClosed")
    return new ProtocolError({ code: "InvalidState", ...OBJECTIONS[name], where });
  const open = (prompt && branchesOf(prompt)) ?? [];
  return closedBranchError(slot ? labelOf(slot) : "", open, { ...where, role: slot?.role ?? "" });
}

/**
 * Returns the error for a step for which the server's roles never open a prompt in this session.
 * The code is `InvalidState` if some version of the protocol could ask the step, and `InvalidInput`
 * otherwise, as for a misspelt name.
 * @param asked the steps to offer instead. A user is shown only those of its own roles
 */
export function neverAskedError(
  served: AnyProtocol,
  step: string,
  asked: readonly Slot[],
): ProtocolError {
  const scripts = versionsOf(served).flatMap((version) => Object.values(version.scripts));
  const steps = [...new Set(asked.map((slot) => JSON.stringify(slot.step)))];
  const fault = {
    what: `no role on the server leaves ${quoted(step)} to ask in this session`,
    todo:
      steps.length === 0
        ? "Pass ask as the step's action, and the user of its role"
        : `Pass the step of an open prompt, which is one of ${steps.join(", ")}`,
    where: { protocol: served.name },
  };
  return scripts.some((script) => askedSteps(script).has(step))
    ? new ProtocolError({ code: "InvalidState", ...fault })
    : new ProtocolError({ code: "InvalidInput", ...fault });
}
