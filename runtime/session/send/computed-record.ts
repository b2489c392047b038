/**
 * Writes and reads `SessionComputed` records, which hold an author's hashes of its *computed
 * values*: those that each device derives itself instead of reading them from the ledger, such as a
 * call's result or a payload that a schema transformed. A receiver compares the hashes with its
 * own, so that it does not blame an honest author whose device computed differently. "Commit" here
 * means a hash commitment, and is unrelated to commit points.
 */
import { scriptFacts } from "../../interpreter/script-facts.ts";
import { hasPassedSteps } from "../../monitor/local-types.ts";
import { event } from "../../../dsl/model/event.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import {
  SessionComputed,
  computedStep,
  hashesShape,
  isComputedPayload,
} from "../../event/computed.ts";
import type { ComputedPayload } from "../../event/computed.ts";
import type { Awaitable } from "../../../dsl/model/action.ts";
import type { Task } from "../../task.ts";
import { isPlainObject } from "../../value/plain.ts";
import { nodesOf } from "../role/computed.ts";
import type { NamedValue } from "../role/computed.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { openOwn, sealToEach } from "../sealing/hashes.ts";
import { receiversOf } from "./draft-approval.ts";
import type { EventWriter, StepContent } from "./write.ts";

export type Hashes = Readonly<Record<string, unknown>>;

type Slot = Pick<StepContent, "label" | "step" | "iteration">;

const SealedHashes = event(SessionComputed.name, hashesShape, "device");

/**
 * Before a message, writes the hashes of the computed values that its receivers must compare with
 * their own. These are the payload and the params if a schema transformed them, and every other
 * computed value if a receiver's `accept` may read it. Hashes that could reveal a secret are
 * encrypted to each receiver.
 * @param payload the payload, if its schema transformed it
 */
export function* writeHashesBeforeStep(
  slot: Slot,
  payload: { readonly value: unknown; readonly wire: unknown } | undefined,
  env: RoleEnv,
  writer: Pick<EventWriter, "writeStep">,
): Task<void> {
  const { computed, script, scripts, session, call } = env;
  const valuesAtStep = computed.writing.get(slot.label);
  if (valuesAtStep === undefined || (payload === undefined && computed.labels.size === 0)) return;
  const computedValues = computed
    .valuesIn(valuesAtStep)
    .filter(({ label }) => computed.labels.has(label));
  if (payload === undefined && computedValues.length === 0) return;
  const receivers = receiversOf(slot, env);
  // Shared scripts that leave a step's code to its role do not show that role's private `accept`,
  // so the author must assume that the receivers have one.
  const mayHaveAccept =
    receivers.some(({ node }) => "accept" in node) || hasPassedSteps(Object.values(scripts));
  const values: NamedValue[] = computedValues.filter(
    ({ label }) => mayHaveAccept || label === "params",
  );
  // Even without an `accept`, the params of an outermost session are compared once, at the role's
  // first message.
  const mustSendParams = !computed.hasSentParams && call === undefined;
  if (payload === undefined && !mayHaveAccept && !mustSendParams) return;
  const { label: own } = slot;
  if (payload !== undefined) {
    values.push({ name: "payload", label: own, value: payload.value });
    // Also hash the payload's wire form, because after a crash before the event, the action may
    // give another payload.
    values.push({ name: "wire", label: own, value: payload.wire });
  }
  if (values.length === 0) return;
  computed.hasSentParams = true;
  const hashesOf = (some: readonly NamedValue[]): Record<string, string> =>
    Object.fromEntries(
      some.map(({ name, value }) => [name, computed.hashOf(computed.describer.describe(value))]),
    );
  const secrets = values.filter(({ label }) => isSecret(label, env));
  const isSingle = (role: string): boolean => typeof session.participants[role] === "string";
  // Checks whether a receiving role holds the same value. Members of a family each hold a different
  // value of a sealed step.
  const isHeldBy = (role: string, { name, label }: NamedValue): boolean =>
    name === "payload" ||
    name === "wire" ||
    label === "params" ||
    nodesOf(scripts[role], label).some(
      (node) => !("event" in node) || (isSingle(role) && isSingle(script.role)),
    );
  const sealed = receivers.flatMap(({ device, role }) => {
    const held = secrets.filter((each) => isHeldBy(role, each));
    return held.length === 0 ? [] : [[device, hashesOf(held)] as const];
  });
  const publicHashes = hashesOf(values.filter((each) => !secrets.includes(each)));
  yield* writeComputed(slot, publicHashes, new Map(sealed), env, writer);
}

/**
 * Writes a record of the hashes of values that this device computed, for its peers to compare, and
 * encrypts those in `secrets`. It writes nothing if a participant runs a release whose monitor
 * would report the record as a fault.
 */
export function* writeComputed(
  { label, step, iteration }: Slot,
  hashes: ComputedPayload["hashes"],
  secrets: ReadonlyMap<string, ComputedPayload["hashes"]>,
  env: RoleEnv,
  writer: Pick<EventWriter, "writeStep">,
): Task<void> {
  const slot = { step: computedStep(step), iteration };
  const sealed = yield* sealToEach(secrets, { ...slot, event: SealedHashes }, env);
  const wire = { hashes, ...(Object.keys(sealed).length > 0 && { sealed }) };
  if (Object.keys({ ...hashes, ...sealed }).length > 0)
    writer.writeStep({ ...slot, label, event: SessionComputed, wire });
}

/**
 * Returns the hashes that an author committed to before its event of this step, as far as this
 * device can read them.
 */
export function committedHashes(
  { step, iteration }: Omit<Slot, "label">,
  from: string,
  env: RoleEnv,
): Awaitable<Hashes> {
  const { ledger, session, device } = env;
  const slot = { step: computedStep(step), iteration };
  const payload = ledger.events({ session: session.id, authors: [from], ...slot })[0]?.payload;
  if (payload === undefined || !isComputedPayload(payload)) return {};
  const { hashes, sealed } = payload;
  if (sealed?.[device.id] === undefined) return hashes;
  return openOwn(sealed, { ...slot, event: SealedHashes, from }, env).then(
    (own) => ({ ...hashes, ...(isPlainObject(own) && own) }),
    // Use the public hashes alone if decryption fails, because a role without sealed steps may have
    // erased its key.
    () => hashes,
  );
}

/** Checks whether a step's value may depend on a secret, so that its hash must be encrypted. */
export function isSecret(label: string, { script, call }: RoleEnv): boolean {
  const hasSealedParams = call?.hasSealedParams === true;
  if (label === "params") return hasSealedParams;
  return nodesOf(script, label).some((node) =>
    "event" in node
      ? "sealed" in node || "sealedTo" in node
      : hasSealedParams || hasSecrets(script),
  );
}

function hasSecrets({ steps }: Script): boolean {
  return scriptFacts({ steps }).nodes.some((node) =>
    node.instruction === "RunSubProtocol"
      ? hasSecrets(node.script)
      : "sealed" in node || "sealedTo" in node || "unblinds" in node,
  );
}
