/** Mutations of what a device says: lies, copies, replays, two things at once, and seals for the wrong device. */
import type { Awaitable } from "../../../dsl/model/action.ts";
import { allNodes, isEventWrite } from "../../../dsl/projection/script.ts";
import type { EventWrite, Script } from "../../../dsl/projection/script.ts";
import { addressedStep } from "../../event/addressed.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { SEALED_LIMITS, sealPayload } from "../../event/sealed.ts";
import { offeredBy } from "../../session/sealing/offers.ts";
import { EncodedPayload, encodeRecord } from "../../session/send/payload.ts";
import { andThen } from "../../task.ts";
import { awaited, parse } from "../../value/parse.ts";
import { mutableCopy } from "../../value/plain.ts";
import { payloadOf, aside, pause, replaced, saying, unchecked } from "../edit.ts";
import { secondHalf } from "./liar.ts";
import type { Liar } from "./liar.ts";
import { liesAbout } from "../lies.ts";
import type { Attack, Overheard, Mutation } from "./mutation.ts";
import { toWire } from "../../value/wire.ts";

/** A change of each write that an honest session has come to. */
const each =
  (attacks: (node: EventWrite, script: Script, known: Overheard) => readonly Attack[]): Mutation =>
  (script, known) =>
    allNodes(script.steps)
      .filter(isEventWrite)
      .filter(({ label }) => known.payloads.has(label))
      .flatMap((node) =>
        attacks(node, script, known).map((attack) => ({ ...attack, lies: node.label })),
      );

const lie = each((node, script, { payloads, devices }) =>
  liesAbout(node.event, payloads.get(node.label), devices).map(({ name, does, tell }) => ({
    name: `lie:${node.label}.${name}`,
    does: `${does} of ${node.label}`,
    change: () => replaced(script, node, [unvalidated(saying(node, tell))]),
  })),
);

const copy = each((node, script, { scripts }) => {
  const isShared = Object.values(scripts).some(({ steps }) =>
    allNodes(steps).some(
      (other) => other.instruction === "AwaitThreshold" && other.label === node.label,
    ),
  );
  if (!isShared) return [];
  const found = ({ ledger, session, others }: Liar, step: string) =>
    ledger.events({ session: session.id, step, authors: others }).at(-1);
  return [
    {
      name: `copy:${node.label}`,
      does: `copies a peer's payload for ${node.label}`,
      change: (liar) =>
        replaced(script, node, [pause, raw(node, (step) => found(liar, step)?.payload)]),
    },
  ];
});

const replay = each((node, script) => [
  {
    name: `replay:${node.label}`,
    does: `replays its ${node.label} from an earlier session`,
    isLater: true,
    change: ({ ledger, session, device }) => {
      const old = (step: string): SignedEvent | undefined =>
        ledger
          .sessions()
          .filter((id) => id !== session.id)
          .flatMap((id) => ledger.events({ session: id, step, authors: [device.id] }))
          .at(0);
      return replaced(script, node, [raw(node, (step) => old(step)?.payload)]);
    },
  },
]);

const again = each((node, script) => {
  const isInLoop = allNodes(script.steps).some(
    (loop) => loop.instruction === "Loop" && allNodes(loop.steps).includes(node),
  );
  if (!isInLoop || node.sealedTo !== undefined) return [];
  return [
    {
      name: `again:${node.label}`,
      does: `repeats its first ${node.label} in every later iteration`,
      change: () => {
        let told: { readonly payload: unknown } | undefined;
        const payload = async (context: never) => {
          told ??= { payload: await payloadOf(node)(context) };
          return told.payload;
        };
        return replaced(script, node, [{ ...node, payload }]);
      },
    },
  ];
});

const double = each((node, script, { payloads, devices }) => {
  const other = liesAbout(node.event, payloads.get(node.label), devices).find(
    ({ kind }) => kind === "other",
  );
  const { label, toEach, sealedTo } = node;
  if (other === undefined || toEach !== undefined || sealedTo !== undefined) return [];
  const change = (liar: Liar): Script => {
    const half = secondHalf(liar.peers);
    const second = (): void => {
      const first = liar.latest(label);
      if (first === undefined) return;
      const { type, payload, iteration, nonce, parents, epoch } = first;
      const same = { step: label, type, iteration, nonce, parents, epoch };
      liar.tell(liar.sign({ ...same, payload: other.tell(payload) }), half);
    };
    return replaced(script, node, [pause, aside(() => liar.hush(half)), node, aside(second)]);
  };
  const does = `equivocates at ${label}: half of the peers see each version`;
  return [{ name: `double:${label}`, does, change }];
});

const misseal = each((node, script) => {
  if (node.sealedTo === undefined) return [];
  const { label: step, event } = node;
  const change = ({ device, session, ledger }: Liar): Script => {
    const place = { session, step, iteration: 0, event, from: device.id, to: device.id };
    const [{ key } = { key: new Uint8Array() }] = offeredBy(ledger, device.id);
    const payload = async (context: never) =>
      sealPayload(
        toWire(mutableCopy(await payloadOf(node)(context), undefined, true), SEALED_LIMITS),
        place,
        () => device.random,
        key,
      );
    return replaced(script, node, [{ ...raw(node, () => undefined), payload }]);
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

/** A write of what `payload` gives for the step's slot, as it is: not checked, and not sealed. */
function raw(node: EventWrite, payload: (step: string) => unknown): EventWrite {
  const { instruction, label, event, toEach } = node;
  const says = ({ to }: { readonly to?: string }) =>
    payload(to === undefined ? label : addressedStep(label, to));
  const receivers = toEach === undefined ? {} : { toEach };
  const asItIs = { ...event, authorization: "device" } as const;
  return unvalidated({ instruction, label, event: asItIs, payload: says, ...receivers });
}

/** Sends the payload as it is. If the schema passes it, its author reads it as the receivers do, and commits to that value. */
function unvalidated(node: EventWrite): EventWrite {
  const { event } = node;
  const validate = (value: unknown): Awaitable<{ readonly value: unknown }> =>
    andThen(awaited(parse(event.schema, value)), (read) => ("value" in read ? read : { value }));
  const encoded = (value: unknown): EncodedPayload =>
    new EncodedPayload(
      encodeRecord(unchecked(event), mutableCopy(value, undefined, true), { step: node.label }),
    );
  return {
    ...node,
    event: { ...event, schema: { "~standard": { version: 1, vendor: "liar", validate } } },
    payload: (context: never) => andThen(payloadOf(node)(context), encoded),
  };
}
