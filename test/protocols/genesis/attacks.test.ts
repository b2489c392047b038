/** Genesis with a member that cheats: it is named, with the evidence, and no key comes of it. */
import { describe, expect, it } from "vitest";
import type { Script } from "../../../dsl/projection/script.ts";
import type { Committed, GenesisContext } from "../../../protocols/genesis/context.ts";
import { dealTo, keysFrom, secretFor } from "../../../protocols/dealing.ts";
import { commitmentTo, ownContribution } from "../../../protocols/genesis/polynomial.ts";
import type { Part } from "../../../protocols/genesis/polynomial.ts";
import { genesisScripts } from "../../../protocols/index.ts";
import type { CommitGenesis, ConfirmGenesis, DealGenesis } from "../../../protocols/index.ts";
import { seededEntropy } from "../../../runtime/crypto/entropy.ts";
import { drawPolynomial } from "../../../runtime/crypto/secret-sharing.ts";
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import { flipped } from "../../runtime/crypto/refusal.ts";
import { errorOf, found } from "../../runtime/stage.ts";
import { lying, silentAt } from "../lying.ts";
import { runGenesis } from "./run.ts";

const { member } = genesisScripts;

/** Bob shows something else, and has committed to it. */
function showing(change: (own: Part, context: GenesisContext) => Part): Script {
  const committing = lying(member, "Commit", (own: CommitGenesis, context: GenesisContext) => {
    const shown = change(ownContribution(context), context);
    return { ...own, commitment: commitmentTo(context.session, context.self, shown) };
  });
  return lying(committing, "Deal", (own: DealGenesis, context: GenesisContext) => ({
    ...own,
    ...change(ownContribution(context), context),
  }));
}

const cut = ({ coefficients, proof }: Part) => ({ coefficients: coefficients.slice(1), proof });
const withIdentity = ({ coefficients, proof }: Part) => ({
  coefficients: coefficients.with(1, new Uint8Array(32)),
  proof,
});

/** Bob deals carol something else. */
const dealing = (
  change: (share: Uint8Array, context: Committed) => Uint8Array | Promise<Uint8Array>,
): Script =>
  lying(member, "Deal", async (own: DealGenesis, context: Committed) => ({
    ...own,
    shares: own.shares.with(2, await change(found(own.shares[2]), context)),
  }));

describe("a member that cheats is named, and the session ends", () => {
  it.each<[string, string, string, Script]>([
    [
      "proves another secret",
      "Deal",
      "BadProof",
      showing(({ coefficients, proof }) => ({ coefficients, proof: flipped(proof, 0) })),
    ],
    [
      "shows again what it has shown in another session",
      "Deal",
      "BadProof",
      showing((_, context) => ownContribution({ ...context, session: "another" })),
    ],
    [
      "shows what is another member's",
      "Deal",
      "BadProof",
      showing((_, context) => ownContribution({ ...context, self: "carol" })),
    ],
    ["shows a polynomial of another threshold", "Deal", "BadPolynomial", showing(cut)],
    ["shows one of a lower degree", "Deal", "BadPolynomial", showing(withIdentity)],
    [
      "has chosen its part of the key after it saw those of others",
      "Deal",
      "DealMismatch",
      lying(member, "Deal", (own: DealGenesis, context: GenesisContext) => ({
        ...own,
        ...ownContribution({
          ...context,
          entropy: () => seededEntropy("ground until the key suits it"),
        }),
      })),
    ],
    [
      "arrives at a public package of its own",
      "Confirm",
      "PackageMismatch",
      lying(member, "Confirm", (own: ConfirmGenesis) => ({
        ...own,
        packageHash: new Uint8Array(32),
      })),
    ],
    [
      "complains of a good share",
      "Confirm",
      "FalseComplaint",
      lying(member, "Confirm", (own: ConfirmGenesis, context: GenesisContext) => ({
        ...own,
        complaints: [{ dealer: "carol", key: secretFor("carol", context) }],
      })),
    ],
  ])("%s: all others see it", async (_, step, reason, bob) => {
    const { stage, endings, events } = await runGenesis(2, 3, bob);
    const { hash } = found(events.find((event) => event.step === step && event.author === "bob"));
    for (const index of [0, 2]) {
      const error = errorOf(endings[index]);
      expect(error).toMatchObject({ code: "Rejected", where: { step } });
      expect(error.blamed).toEqual([{ device: "bob", reason, evidence: [hash] }]);
    }
    expect(stage.clock.epoch()).toBe(0);
  });

  it.each<[string, Script]>([
    ["that does not open", dealing((share) => flipped(share, 1150))],
    [
      "of another polynomial",
      dealing(async (_, context) => {
        const { participants, Commit } = context;
        const other = drawPolynomial(2, seededEntropy("another"));
        const receivers = keysFrom(Commit, participants.member, 1);
        return found((await dealTo(receivers, other, context)).shares[2]);
      }),
    ],
    ["of no length", dealing(() => new Uint8Array())],
  ])("deals carol a share %s: she shows it, and all see it", async (_, bob) => {
    const { stage, endings, events } = await runGenesis(2, 3, bob);
    const by = (author: string, step: string) =>
      found(events.find((event) => event.author === author && event.step === step)).hash;
    const evidence = [by("bob", "Deal"), by("carol", "Confirm")];
    for (const index of [0, 2]) {
      const error = errorOf(endings[index]);
      expect(error).toMatchObject({ code: "Rejected", where: { step: "Verify" } });
      expect(error.blamed).toEqual([{ device: "bob", reason: "BadShare", evidence }]);
    }
    expect(stage.clock.epoch()).toBe(0);
  });

  it("not for saying nothing: it is waited for, and named without blame", async () => {
    const { endings } = await runGenesis(2, 3, silentAt(member, "Commit"));
    for (const index of [0, 2]) {
      expect(errorOf(endings[index])).toMatchObject({
        code: "Timeout",
        what: "2 of 3 events arrived by epoch 20; not heard from: bob",
        blamed: [],
      });
    }
  });
});

it("nobody sees a part of the key before all have committed to theirs", async () => {
  const { events } = await runGenesis(2, 3);
  const last = (step: string) => events.findLastIndex((event: SignedEvent) => event.step === step);
  const first = events.findIndex(({ step }) => step === "Deal");
  expect(first).toBeGreaterThan(last("Commit"));
});
