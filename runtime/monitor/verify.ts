/** Verifies evidence against a device, without a ledger and without trusting its source. */
import { isBytes } from "../../dsl/support/built-ins.ts";
import { equalBytes } from "../crypto/hash.ts";
import type { CborFault } from "../value/cbor.ts";
import { type SignedEvent, unsignedBytes } from "../event/envelope.ts";
import { decryptEvent } from "../event/encrypted.ts";
import { decryptOrigin, lacksKey } from "../event/origin-keys.ts";
import { MemoryLedger } from "../ledger/memory.ts";
import type { AccountRoster } from "../account/authority.ts";
import { WITHHELD_PARAMS, readOrigin } from "../event/session.ts";
import { withParsedParams } from "../origin/params.ts";
import { pastOf, readEvidence, writeEvidence } from "./evidence.ts";
import type { Evidence } from "./evidence.ts";
import type { ScriptsByRole } from "./local-types.ts";
import { SessionMonitor } from "./monitor.ts";
import { rules } from "./rules.ts";

/** The data that a verifier of evidence must already trust. */
export interface Judging {
  readonly roster: AccountRoster;
  /** The scripts of all the protocol's roles. Needed only for evidence about the order of steps. */
  readonly scripts?: ScriptsByRole;
}

/** @tier advanced */
export type EvidenceVerdict =
  /** The evidence proves that `device` broke the rule `code`, which `rule` describes. */
  | {
      readonly status: "proved";
      readonly device: string;
      readonly code: string;
      readonly rule: string;
    }
  | { readonly status: "refused"; readonly reason: EvidenceRefusal; readonly detail: string };

/** The reasons why evidence can fail to prove anything. */
type EvidenceRefusal =
  /** The bytes cannot be decoded as evidence. */
  | CborFault
  /** An event in the evidence does not belong to the account, or is not signed by its author. */
  | "NotAdmitted"
  /**
   * The events do not contradict each other, break no rule, or break another rule than the one
   * claimed.
   */
  | "NoFault"
  /** The protocol's scripts were not given, or belong to another version. */
  | "NoScripts"
  /** The events do not belong to the session that the evidence describes. */
  | "WrongSession"
  /** Part of the event's causal past is missing. */
  | "Incomplete"
  /** The evidence contains duplicates, or events outside the accused event's causal past. */
  | "Irrelevant";

/**
 * Verifies evidence, given as bytes or as an object. Returns the guilty device and the rule that it
 * broke, or the reason why nothing is proved.
 * @tier advanced
 */
export function verifyEvidence(input: Evidence | Uint8Array, judging: Judging): EvidenceVerdict {
  const reading = readEvidence(isBytes(input) ? input : writeEvidence(input));
  if (!reading.ok) return refused(reading.fault, reading.detail);
  const { evidence } = reading;
  return evidence.kind === "order" ? verifyOrder(evidence, judging) : verifyPair(evidence, judging);
}

type Pair = Extract<Evidence, { readonly kind: "equivocation" | "fork" }>;
type Order = Extract<Evidence, { readonly kind: "order" }>;

/** Verifies that two events of one device contradict each other. */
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
    return proved(device, "Equivocation", "a device never signs conflicting events for one slot");
  }
  // Two signatures of the same event body do not prove that the author forked its chain.
  if (
    ledger.forks(session).length === 0 ||
    equalBytes(unsignedBytes(first), unsignedBytes(second))
  ) {
    return refused("NoFault", "the events do not share an author and sequence number");
  }
  return proved(device, "Forked", rules.Forked);
}

/**
 * Verifies that an event breaks the claimed rule, by running the monitor on it and its causal past.
 */
function verifyOrder(order: Order, { roster, scripts = {} }: Judging): EvidenceVerdict {
  const { key } = order;
  const origin = key === undefined ? order.origin : decryptOrigin(order.origin, { key });
  if (origin === undefined || lacksKey(origin))
    return refused("WrongSession", "it lacks the key of its session");
  const session = readOrigin(origin);
  if (session === undefined) return refused("WrongSession", "its session origin is invalid");
  const hasMatchingScripts = Object.keys(session.participants).every((role) => {
    const script = Object.hasOwn(scripts, role) ? scripts[role] : undefined;
    const digests = [script?.digest, script?.legacyDigest];
    return digests.includes(session.digest) && script?.protocol === session.protocol;
  });
  if (!hasMatchingScripts) return refused("NoScripts", `of ${session.protocol}, ${session.digest}`);
  const { ledger, admitted, refusal } = admit([...order.past, order.event], roster);
  if (refusal !== undefined) return refusal;
  const events = new Map(admitted.map((each) => [each.hash, decryptEvent(each, origin)]));
  const get = (hash: string): SignedEvent | undefined => ledger.get(hash) && events.get(hash);
  const event = events.get(admitted.at(-1)?.hash ?? "");
  if (event === undefined || admitted.some((each) => each.session !== session.id)) {
    return refused("WrongSession", "an event belongs to a different session");
  }
  const past = pastOf(event, get);
  if (past === undefined) return refused("Incomplete", "the event's causal past is incomplete");
  if (past.length !== order.past.length || past.includes(event)) {
    return refused("Irrelevant", "it contains duplicates or events outside the causal past");
  }
  const lacksParams = order.origin.kind === "called" && session.params === WITHHELD_PARAMS;
  const monitor = new SessionMonitor({
    session: withParsedParams({ ...session, origin }, Object.values(scripts)[0]),
    scripts,
    lacksParams,
    get,
  });
  const verdict = monitor.judge(event);
  if (verdict.status !== "violates") return refused("NoFault", "the event breaks no rule");
  const { code, device, rule } = verdict.violation;
  if (code !== order.code) return refused("NoFault", `the event breaks a different rule: ${code}`);
  return proved(device, code, rule);
}

/**
 * Appends the evidence's events to a fresh ledger of the account, and stops at the first that it
 * refuses.
 */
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
