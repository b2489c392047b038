/** Which calls of `entropy` give the same bytes, and the warning if several members get them. */
import { beforeEach, expect, it, vi } from "vitest";
import type { ActionContext, RandomBytes } from "../../dsl/index.ts";
import { acrossCopies } from "../../dsl/support/across-copies.ts";
import { toHex } from "../../runtime/crypto/hash.ts";
import { fleet } from "../../runtime/simulator/testing.ts";
import { deal } from "./dealing/generated/deal.protocol.ts";
import { swap } from "./dealing/generated/swap.protocol.ts";
import { visits } from "./dealing/generated/visits.protocol.ts";

type Entropy = ActionContext<unknown, unknown>["entropy"];
type Draw = (entropy: Entropy, member: string) => RandomBytes;

const holder = ["x", "y", "z"];
const participants = { dealer: "d", holder };
const hex = (random: RandomBytes): string => toHex(random(16));
let warnings: string[];

beforeEach(() => {
  warnings = [];
  acrossCopies("warnings.1", new Set<string>()).clear();
  const spy = vi.spyOn(process, "emitWarning");
  spy.mockImplementation((text) => void warnings.push(String(text)));
  return () => spy.mockRestore();
});

/** Returns the bytes that the dealer draws for each holder, and then in its next step. */
async function dealt(draw: Draw): Promise<{ masks: string[]; later: string }> {
  const drawn = { masks: [] as string[], later: "" };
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
])("warns once if a send to a family binds %s", async (_, draw) => {
  expect(new Set((await dealt(draw)).masks).size).toBe(1);
  expect(warnings).toEqual([
    "deal: entropy gives the same bytes for several receivers of Mask, so they share any mask, nonce or key made from it. Write entropy(purpose, to) to separate them. If equal bytes are meant, as for the polynomial of a secret sharing, write entropy(purpose, { shared: true }).",
  ]);
});

it.each<[string, Draw]>([
  ["as a string", (entropy, to) => entropy("mask", to)],
  ["as bytes", (entropy, to) => entropy("mask", new TextEncoder().encode(to))],
  ["in the purpose", (entropy, to) => entropy(`mask ${to}`)],
])("separates the receivers that are bound %s", async (_, draw) => {
  expect(new Set((await dealt(draw)).masks).size).toBe(3);
  expect(warnings).toEqual([]);
});

it("keeps the bytes with shared: true, also for a later step, and does not warn", async () => {
  const { masks, later } = await dealt((entropy) => entropy("mask", { shared: true }));
  expect([masks, warnings]).toEqual([[later, later, later], []]);
});

it.each<[number, number, Draw]>([
  [6, 1, (entropy) => entropy("mask")],
  [18, 0, (entropy, to) => entropy("mask", to)],
])("draws %i streams in two iterations of a distribute", async (streams, warned, draw) => {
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
  await expect(played).rejects.toMatchObject({ reason: "Cancelled" });
  expect([masks.size, warnings.length]).toEqual([streams, warned]);
});

it.each<[number, readonly unknown[], Draw]>([
  [1, [expect.stringMatching(/members of Visit.*entropy\(purpose, member\)/)], (e) => e("mask")],
  [3, [], (entropy, member) => entropy("mask", member)],
])("draws %i streams in the inputs of a call with each", async (streams, warned, draw) => {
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
  expect([outside.size, inside.size, warnings]).toEqual([streams, 3, warned]);
});
