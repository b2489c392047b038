/**
 * Transferable proof that a device broke the protocol: its signed events, and the context that
 * shows the fault. Evidence is plain data with a canonical encoding. Anyone with the account's
 * roster, and the protocol's scripts for an ordering fault, can verify it without trusting its
 * source.
 */
import * as v from "valibot";
import { isBytes } from "../../dsl/support/built-ins.ts";
import { present } from "../../dsl/support/defined-fields.ts";
import { encode, readCbor } from "../value/cbor.ts";
import type { CborFault } from "../value/cbor.ts";
import { EVENT_LIMITS } from "../event/envelope.ts";
import type { SignedEvent } from "../event/envelope.ts";
import { keyOf } from "../event/origin-keys.ts";
import type { Ledger } from "../ledger/ledger.ts";
import type { Session, SessionOrigin } from "../event/session.ts";
import type { ScriptsByRole } from "./local-types.ts";
import { SessionMonitor } from "./monitor.ts";
import { rules } from "./rules.ts";
import type { Rule } from "./rules.ts";
import { slotKey } from "./seen.ts";
import { newerMessage } from "../value/newer-message.ts";

/**
 * The size of a causal past, in events, above which {@link evidenceOn} proves a device's breach of
 * a rule only once.
 */
const LONG_PAST = 4096;
const limits = Object.freeze({ maxBytes: 256 * 1024 * 1024, maxDepth: 4 });

const anyBytes = v.custom<Uint8Array>(isBytes, "not bytes");
const bytes = v.pipe(
  anyBytes,
  v.check(({ length }) => length <= EVENT_LIMITS.maxBytes, "longer than an event"),
);
const version = v.literal(1);
const isRule = (name: unknown): boolean => typeof name === "string" && Object.hasOwn(rules, name);

/**
 * Evidence of an equivocation (two contents for one author's iteration of one step) or a fork (two
 * events with one sequence number).
 */
interface Contradiction {
  readonly version: 1;
  readonly kind: "equivocation" | "fork";
  readonly events: readonly [Uint8Array, Uint8Array];
}

/**
 * Evidence of an event that breaks a monitor rule. It includes the event's whole causal past, which
 * also proves what its author had not seen.
 */
interface Disorder {
  readonly version: 1;
  readonly kind: "order";
  readonly code: Rule;
  readonly origin: SessionOrigin;
  /** The session's key, if it is encrypted. */
  readonly key?: Uint8Array | undefined;
  readonly event: Uint8Array;
  readonly past: readonly Uint8Array[];
}

/** @tier advanced */
export type Evidence = Contradiction | Disorder;

const shape: v.GenericSchema<unknown, Evidence> = v.variant("kind", [
  v.strictObject({
    version,
    kind: v.picklist(["equivocation", "fork"]),
    events: v.strictTuple([bytes, bytes]),
  }),
  v.strictObject({
    version,
    kind: v.literal("order"),
    code: v.custom<Rule>(isRule, "not a rule"),
    origin: v.strictObject({
      kind: v.picklist(["opened", "called"]),
      bytes: anyBytes,
    }),
    key: v.optional(bytes),
    event: bytes,
    past: v.array(bytes),
  }),
]);

/** @tier advanced */
export type EvidenceReading =
  | { readonly ok: true; readonly evidence: Evidence }
  | { readonly ok: false; readonly fault: CborFault; readonly detail: string };

/**
 * Encodes evidence canonically, for storage or transfer.
 * @throws ProtocolError `InvalidInput` for a value that cannot be encoded
 * @tier advanced
 */
export function writeEvidence(evidence: Evidence): Uint8Array {
  return encode(evidence);
}

/**
 * Decodes evidence and validates its shape. Use `verifyEvidence` to check what it proves.
 * @tier advanced
 */
export function readEvidence(input: Uint8Array): EvidenceReading {
  const reading = readCbor(input, limits);
  if (!reading.ok) return reading;
  const parsed = v.safeParse(shape, reading.value, { abortEarly: true });
  if (parsed.success) return { ok: true, evidence: parsed.output };
  const [issue] = parsed.issues;
  const detail =
    newerMessage("the evidence", input)?.message ??
    `${v.getDotPath(issue) ?? "evidence"}: ${issue.message}`;
  return { ok: false, fault: "Malformed", detail };
}

/**
 * Returns evidence of every fault that the ledger shows in a session. Each proof carries its whole
 * causal past, so beyond 4,096 ancestors a device's repeated breaches of one rule are proved only
 * once.
 * @tier advanced
 */
export function evidenceOn(
  ledger: Ledger,
  session: Session,
  scripts: ScriptsByRole,
): readonly Evidence[] {
  const events = ledger.events({ session: session.id });
  const slots = new Map(
    events.map((event) => [`${event.author} ${slotKey(event.step, event.iteration)}`, event]),
  );
  const contradictions = [
    ...[...slots.values()].map((slot) => ["equivocation", ledger.equivocation(slot)] as const),
    ...ledger.forks(session.id).map(({ hashes }) => ["fork", hashes.slice(0, 2)] as const),
  ];
  const pairs = contradictions.flatMap(([kind, hashes]): readonly Evidence[] => {
    const [first, second] = hashes.flatMap((hash) => ledger.get(hash) ?? []);
    if (first === undefined || second === undefined) return [];
    return [{ version: 1, kind, events: [first.bytes, second.bytes] }];
  });
  const monitor = new SessionMonitor({ session, scripts, get: (hash) => ledger.get(hash) });
  const proved = new Set<string>();
  const orders = events.flatMap((event): readonly Evidence[] => {
    const verdict = monitor.judge(event);
    if (verdict.status !== "violates") return [];
    const { code } = verdict.violation;
    const fault = `${event.author} ${code}`;
    const past = proved.has(fault) ? undefined : pastOf(event, (hash) => ledger.get(hash));
    if (past === undefined) return [];
    if (past.length > LONG_PAST) proved.add(fault);
    const { origin } = session;
    const said = { event: event.bytes, past: past.map((each) => each.bytes) };
    return [
      { version: 1, kind: "order", code, origin, ...present({ key: keyOf(origin) }), ...said },
    ];
  });
  return [...pairs, ...orders];
}

/** Returns an event's causal past, sorted by hash, or `undefined` if part of it is missing. */
export function pastOf(
  event: SignedEvent,
  get: (hash: string) => SignedEvent | undefined,
): readonly SignedEvent[] | undefined {
  const past = new Map<string, SignedEvent>();
  const toVisit = [...event.parents];
  for (let hash = toVisit.pop(); hash !== undefined; hash = toVisit.pop()) {
    if (past.has(hash)) continue;
    const parent = get(hash);
    if (parent === undefined) return undefined;
    past.set(hash, parent);
    toVisit.push(...parent.parents);
  }
  return [...past.values()].sort((a, b) => (a.hash < b.hash ? -1 : 1));
}
