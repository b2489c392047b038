/**
 * Mutations of a device's payloads: forged fields, copies, replays, equivocation, and sealing
 * (encrypting) to the wrong device.
 */
import { allNodes, isEventWrite } from "../../../dsl/projection/script.ts";
import type { EventWrite, Script } from "../../../dsl/projection/script.ts";
import { addressedStep } from "../../event/addressed.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { SEALED_LIMITS, sealPayload } from "../../event/sealed.ts";
import { offeredBy } from "../../session/sealing/offers.ts";
import { mutableCopy } from "../../value/plain.ts";
import { payloadOf, extraStep, pause, replaceNode, unvalidated, withPayload } from "../edit.ts";
import { secondHalf } from "./byzantine-device.ts";
import type { ByzantineDevice } from "./byzantine-device.ts";
import { forgeriesOf } from "../lies.ts";
import type { Attack, BaselineFacts, Mutation } from "./mutation.ts";
import { toWire } from "../../value/wire.ts";

/** Builds a mutation that attacks each write that the honest session reached. */
const forEachWrite =
  (
    attacks: (node: EventWrite, script: Script, known: BaselineFacts) => readonly Attack[],
  ): Mutation =>
  (script, known) =>
    allNodes(script.steps)
      .filter(isEventWrite)
      .filter(({ label }) => known.payloads.has(label))
      .flatMap((node) =>
        attacks(node, script, known).map((attack) => ({ ...attack, forgedStep: node.label })),
      );

/** The attacks that forge one field of a payload. */
const lie = forEachWrite((node, script, { payloads, devices }) =>
  forgeriesOf(node.event, payloads.get(node.label), devices).map(({ name, does, forge }) => ({
    name: `lie:${node.label}.${name}`,
    does: `${does} of ${node.label}`,
    change: () => replaceNode(script, node, [unvalidated(withPayload(node, forge))]),
  })),
);

/** Waits for a peer's contribution to a `collect`, and sends it as the attacker's own. */
const copy = forEachWrite((node, script, { scripts }) => {
  const isCollected = Object.values(scripts).some(({ steps }) =>
    allNodes(steps).some(
      (other) => other.instruction === "AwaitThreshold" && other.label === node.label,
    ),
  );
  if (!isCollected) return [];
  const found = ({ ledger, session, others }: ByzantineDevice, step: string) =>
    ledger.events({ session: session.id, step, authors: others }).at(-1);
  return [
    {
      name: `copy:${node.label}`,
      does: `copies a peer's payload for ${node.label}`,
      change: (attacker) =>
        replaceNode(script, node, [
          pause,
          rawWrite(node, (step) => found(attacker, step)?.payload),
        ]),
    },
  ];
});

/** Sends the attacker's payload from an earlier session. */
const replay = forEachWrite((node, script) => [
  {
    name: `replay:${node.label}`,
    does: `replays its ${node.label} from an earlier session`,
    isLater: true,
    change: (attacker) => {
      const { ledger, device } = attacker;
      const earlier = ledger.sessions().filter((id) => id !== attacker.session.id);
      const old = (step: string): SignedEvent | undefined =>
        earlier.flatMap((id) => ledger.events({ session: id, step, authors: [device.id] })).at(0);
      return replaceNode(script, node, [rawWrite(node, (step) => old(step)?.payload)]);
    },
  },
]);

/** Repeats the first iteration's payload in every later iteration of a loop. */
const again = forEachWrite((node, script) => {
  const isInLoop = allNodes(script.steps).some(
    (loop) => loop.instruction === "Loop" && allNodes(loop.steps).includes(node),
  );
  if (!isInLoop || node.sealedTo !== undefined) return [];
  return [
    {
      name: `again:${node.label}`,
      does: `repeats its first ${node.label} in every later iteration`,
      change: () => {
        let firstSent: { readonly payload: unknown } | undefined;
        const payload = async (context: never) => {
          firstSent ??= { payload: await payloadOf(node)(context) };
          return firstSent.payload;
        };
        return replaceNode(script, node, [{ ...node, payload }]);
      },
    },
  ];
});

/**
 * Equivocates: half of the peers get the honest event, and the others one for the same step and
 * iteration, with another payload that fits the schema.
 */
const double = forEachWrite((node, script, { payloads, devices }) => {
  const other = forgeriesOf(node.event, payloads.get(node.label), devices).find(
    ({ kind }) => kind === "other",
  );
  const { label, toEach, sealedTo } = node;
  if (other === undefined || toEach !== undefined || sealedTo !== undefined) return [];
  const change = (attacker: ByzantineDevice): Script => {
    const half = (): readonly string[] => secondHalf(attacker.peers);
    const second = (): void => {
      const first = attacker.latest(label);
      if (first === undefined) return;
      const { type, payload, iteration, nonce, parents, epoch } = first;
      const same = { step: label, type, iteration, nonce, parents, epoch };
      attacker.deliver(attacker.sign({ ...same, payload: other.forge(payload) }), half());
    };
    return replaceNode(script, node, [
      pause,
      extraStep(() => attacker.mute(half())),
      node,
      extraStep(second),
    ]);
  };
  const does = `equivocates at ${label}: half of the peers see each version`;
  return [{ name: `double:${label}`, does, change, equivocates: true }];
});

/** Encrypts a sealed step to the attacker's own key, so that the receiver cannot read it. */
const misseal = forEachWrite((node, script) => {
  if (node.sealedTo === undefined) return [];
  const { label: step, event } = node;
  const change = (attacker: ByzantineDevice): Script => {
    const { device, ledger } = attacker;
    const place = { step, iteration: 0, event, from: device.id, to: device.id };
    const [{ key } = { key: new Uint8Array() }] = offeredBy(ledger, device.id);
    const payload = async (context: never) =>
      sealPayload(
        toWire(mutableCopy(await payloadOf(node)(context), undefined, true), SEALED_LIMITS),
        { ...place, session: attacker.session },
        () => device.random,
        key,
      );
    return replaceNode(script, node, [{ ...rawWrite(node, () => undefined), payload }]);
  };
  return [{ name: `misseal:${step}`, does: `seals ${step} for itself`, change }];
});

export const payloadMutations: Readonly<Record<string, Mutation>> = Object.freeze({
  lie,
  copy,
  replay,
  again,
  double,
  misseal,
});

/** Returns a write that sends the answer of `payload` unchanged, without validation or sealing. */
function rawWrite(node: EventWrite, payload: (step: string) => unknown): EventWrite {
  const { instruction, label, event, toEach } = node;
  const payloadFor = ({ to }: { readonly to?: string }) =>
    payload(to === undefined ? label : addressedStep(label, to));
  const receivers = toEach === undefined ? {} : { toEach };
  const deviceSigned = { ...event, authorization: "device" } as const;
  return unvalidated({
    instruction,
    label,
    event: deviceSigned,
    payload: payloadFor,
    ...receivers,
  });
}
