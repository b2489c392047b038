/** Whether evidence proves what it is brought for. */
import { isBytes } from "../../dsl/support/built-ins.ts";
import { equalBytes } from "../crypto/hash.ts";
import type { CborFault } from "../value/cbor.ts";
import { type SignedEvent, unsignedBytes } from "../event/envelope.ts";
import { MemoryLedger } from "../ledger/memory.ts";
import type { AccountRoster } from "../account/authority.ts";
import { WITHHELD_PARAMS, readOrigin } from "../event/session.ts";
import { withParsedParams } from "../origin/params.ts";
import { pastOf, readEvidence, writeEvidence } from "./evidence.ts";
import type { Evidence } from "./evidence.ts";
import type { ScriptsByRole } from "./local-types.ts";
import { SessionMonitor } from "./monitor.ts";
import { rules } from "./rules.ts";

/** What the verifier has, and trusts. @tier advanced */
export interface Judging {
  readonly roster: AccountRoster;
  /** All scripts of the protocol. Only needed where the order of steps is judged. */
  readonly scripts?: ScriptsByRole;
}

/** @tier advanced */
export type EvidenceVerdict =
  /** `rule` is in plain words. */
  | {
      readonly status: "proved";
      readonly device: string;
      readonly code: string;
      readonly rule: string;
    }
  | { readonly status: "refused"; readonly reason: EvidenceRefusal; readonly detail: string };

/** Why evidence proves nothing. The union is closed. @tier advanced */
export type EvidenceRefusal =
  /** The bytes are no evidence. */
  | CborFault
  /** Something in it is no event of the account, or not signed by its author. */
  | "NotAdmitted"
  /** The events do not contradict each other, or break no rule, or another than is said. */
  | "NoFault"
  /** The scripts of the protocol are not here, or are those of another version. */
  | "NoScripts"
  /** The session is not the one that the events are of. */
  | "WrongSession"
  /** Something that the event followed is missing. */
  | "Incomplete"
  /** There is more in it than the event followed. */
  | "Irrelevant";

/** Checks evidence, from its bytes or as an object: whom it proves guilty, of what; or why not. @tier advanced */
export function verifyEvidence(input: Evidence | Uint8Array, judging: Judging): EvidenceVerdict {
  const reading = readEvidence(isBytes(input) ? input : writeEvidence(input));
  if (!reading.ok) return refused(reading.fault, reading.detail);
  const { evidence } = reading;
  return evidence.kind === "order" ? verifyOrder(evidence, judging) : verifyPair(evidence, judging);
}

type Pair = Extract<Evidence, { readonly kind: "equivocation" | "fork" }>;
type Order = Extract<Evidence, { readonly kind: "order" }>;

function verifyPair({ kind, events }: Pair, { roster }: Judging): EvidenceVerdict {
  const { ledger, admitted, refusal } = admit(events, roster);
  if (refusal !== undefined) return refusal;
  const [first, second] = admitted;
  if (first === undefined || second === undefined || first.hash === second.hash) {
    return refused("NoFault", "both events are the same");
  }
  const { author: device, session } = first;
  if (kind === "equivocation") {
    if (ledger.equivocation(first).length === 0) {
      return refused("NoFault", "the events are not conflicting versions of one slot");
    }
    return proved(device, "Equivocation", "a device fills a slot with one content");
  }
  // One body signed twice says one thing.
  if (
    ledger.forks(session).length === 0 ||
    equalBytes(unsignedBytes(first), unsignedBytes(second))
  ) {
    return refused("NoFault", "the events do not share an author and sequence number");
  }
  return proved(device, "Forked", rules.Forked);
}

function verifyOrder(order: Order, { roster, scripts = {} }: Judging): EvidenceVerdict {
  const session = readOrigin(order.origin);
  if (session === undefined) return refused("WrongSession", "its session origin is invalid");
  const isKnown = Object.keys(session.participants).every((role) => {
    const script = Object.hasOwn(scripts, role) ? scripts[role] : undefined;
    const digests = [script?.digest, script?.legacyDigest];
    return digests.includes(session.digest) && script?.protocol === session.protocol;
  });
  if (!isKnown) return refused("NoScripts", `of ${session.protocol}, ${session.digest}`);
  const { ledger, admitted, refusal } = admit([...order.past, order.event], roster);
  if (refusal !== undefined) return refusal;
  const event = admitted.at(-1);
  if (event === undefined || admitted.some((each) => each.session !== session.id)) {
    return refused("WrongSession", "an event belongs to a different session");
  }
  const past = pastOf(event, (hash) => ledger.get(hash));
  if (past === undefined) return refused("Incomplete", "the event's causal past is incomplete");
  if (past.length !== order.past.length || past.includes(event)) {
    return refused("Irrelevant", "it contains duplicates or events outside the causal past");
  }
  const lacksParams = order.origin.kind === "called" && session.params === WITHHELD_PARAMS;
  const monitor = new SessionMonitor({
    session: withParsedParams({ ...session, origin: order.origin }, Object.values(scripts)[0]),
    scripts,
    lacksParams,
    get: (hash) => ledger.get(hash),
  });
  const verdict = monitor.judge(event);
  if (verdict.status !== "violates") return refused("NoFault", "the event breaks no rule");
  const { code, device, rule } = verdict.violation;
  if (code !== order.code) return refused("NoFault", `the rule that is broken is ${code}`);
  return proved(device, code, rule);
}

/** The events, admitted as a replica of the account would. */
function admit(events: readonly Uint8Array[], roster: AccountRoster) {
  const ledger = new MemoryLedger(roster);
  const admitted: SignedEvent[] = [];
  for (const bytes of events) {
    const admission = ledger.append(bytes);
    if (admission.status === "quarantined") {
      return { ledger, admitted, refusal: refused("NotAdmitted", admission.reason) };
    }
    admitted.push(admission.event);
  }
  return { ledger, admitted };
}

function proved(device: string, code: string, rule: string): EvidenceVerdict {
  return Object.freeze({ status: "proved", device, code, rule });
}

function refused(reason: EvidenceRefusal, detail: string): EvidenceVerdict {
  return Object.freeze({ status: "refused", reason, detail });
}
