/** Which calls of `entropy` give the same bytes, and the error if several members would get them. */
import { expect, it, onTestFinished, vi } from "vitest";
import type { ActionContext, RandomBytes } from "../../dsl/index.ts";
import { toHex } from "../../runtime/crypto/hash.ts";
import { Journal } from "../../runtime/session/journal/journal.ts";
import { fleet } from "../../runtime/simulator/testing.ts";
import { deal } from "./dealing/generated/deal.protocol.ts";
import { swap } from "./dealing/generated/swap.protocol.ts";
import { visits } from "./dealing/generated/visits.protocol.ts";

type Entropy = ActionContext<unknown, unknown>["entropy"];
type Draw = (entropy: Entropy, member: string) => RandomBytes;

const holder = ["x", "y", "z"];
const participants = { dealer: "d", holder };
const hex = (random: RandomBytes): string => toHex(random(16));

/** Has the dealer draw for each holder and then in its next step, and notes the bytes in `drawn`. */
async function dealt(draw: Draw, drawn = { masks: [] as string[], later: "" }) {
  await fleet("d", ...holder).play(deal, {
    participants,
    actions: {
      dealer: {
        Mask: ({ entropy, to }) => String(drawn.masks.push(hex(draw(entropy, to)))),
        Done: ({ entropy }) => void (drawn.later = hex(entropy("mask"))),
      },
      // This step has one receiver.
      holder: { Part: ({ entropy }) => hex(entropy("mask")) },
    },
  });
  return drawn;
}

it.each<[string, Draw]>([
  ["nothing", (entropy) => entropy("mask")],
  ["a value that is the same for all", (entropy) => entropy("mask", "hunter2")],
  ["the receiver in another draw", (entropy, to) => (entropy("nonce", to), entropy("mask"))],
])("fails before the second payload if a send to a family binds %s", async (_, draw) => {
  const drawn = { masks: [], later: "" };
  const error: unknown = await dealt(draw, drawn).catch((thrown: unknown) => thrown);
  expect(drawn.masks).toHaveLength(1);
  expect(String(error)).toContain(
    "entropy would give the same bytes to several receivers, who would share any mask, nonce or key made from them. Write entropy(purpose, to). If equal bytes are meant, as for the polynomial of a secret sharing, write entropy(purpose, { shared: true })",
  );
  expect(String(error)).not.toContain("hunter2");
});

it("remembers the first receiver's stream after a restart", async () => {
  const devices = fleet("d", ...holder);
  const masks: string[] = [];
  let calls = 0;
  const Mask = ({ entropy }: { entropy: Entropy }) =>
    ++calls === 2 ? new Promise<string>(() => undefined) : String(masks.push(hex(entropy("mask"))));
  const { runs } = await devices.start(deal, {
    participants,
    actions: { dealer: { Mask }, holder: { Part: () => "" } },
  });
  await devices.skip("1s");
  await devices.restart("d");
  await expect(runs.z.result).rejects.toMatchObject({ code: "Aborted" });
  expect([calls, masks.length]).toEqual([3, 1]);
});

it("lets a role that 0.5 began, whose journal has no mark, finish with equal bytes", async () => {
  const record = Reflect.get(Journal.prototype, "record");
  const unmarked = vi.spyOn(Journal.prototype, "record");
  unmarked.mockImplementation(function (this: Journal, key, entry) {
    if (key !== "current rules") record.call(this, key, entry);
  });
  onTestFinished(() => unmarked.mockRestore());
  const devices = fleet("d", ...holder);
  const masks: string[] = [];
  const Mask = vi.fn<(context: { entropy: Entropy }) => string | Promise<string>>();
  Mask.mockImplementationOnce(() => new Promise(() => undefined));
  Mask.mockImplementation(({ entropy }) => String(masks.push(hex(entropy("mask")))));
  const { runs } = await devices.start(deal, {
    participants,
    actions: { dealer: { Mask }, holder: { Part: () => "" } },
  });
  await devices.skip("1s");
  await devices.restart("d");
  await runs.x.result;
  expect(masks).toEqual([masks[0], masks[0], masks[0]]);
});

it.each<[string, Draw]>([
  ["as a string", (entropy, to) => entropy("mask", to)],
  ["as bytes", (entropy, to) => entropy("mask", new TextEncoder().encode(to))],
  ["in the purpose", (entropy, to) => entropy(`mask ${to}`)],
])("separates the receivers that are bound %s", async (_, draw) => {
  expect(new Set((await dealt(draw)).masks).size).toBe(3);
});

it("keeps the bytes with shared: true, also for a later step", async () => {
  const { masks, later } = await dealt((entropy) => entropy("mask", { shared: true }));
  expect(masks).toEqual([later, later, later]);
});

it.each<[number, RegExp, Draw]>([
  [3, /several receivers/, (entropy) => entropy("mask")],
  [6, /cancel/i, (entropy) => entropy("mask", { shared: true })],
  [18, /cancel/i, (entropy, to) => entropy("mask", to)],
])("draws %i streams in two iterations of a distribute", async (streams, ending, draw) => {
  const masks = new Set<string>();
  const played = fleet(...holder).play(swap, {
    participants: { holder },
    streamIterations: 2,
    actions: {
      holder: {
        Mask: ({ entropy, to, turn }) => {
          if (turn < 2) masks.add(hex(draw(entropy, to)));
          return "";
        },
      },
    },
  });
  await expect(played).rejects.toThrow(ending);
  expect(masks.size).toBe(streams);
});

async function visited(draw: Draw) {
  const [outside, inside] = [new Set<string>(), new Set<string>()];
  await fleet("d", ...holder).play(visits, {
    participants,
    actions: {
      dealer: {
        Visit: {
          inputs: ({ entropy, member }) => void outside.add(hex(draw(entropy, member))),
          Word: ({ entropy }) => String(inside.add(hex(entropy("mask"))).size),
        },
      },
    },
  });
  return [outside.size, inside.size];
}

it("needs the member in the inputs of a call with each", async () => {
  await expect(visited((entropy) => entropy("mask"))).rejects.toThrow(
    /several members.*entropy\(purpose, member\)/,
  );
  expect(await visited((entropy, member) => entropy("mask", member))).toEqual([3, 3]);
  expect(await visited((entropy) => entropy("mask", { shared: true }))).toEqual([1, 3]);
});
