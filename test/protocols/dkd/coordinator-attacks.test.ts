/** DKD with a coordinator that cheats: nobody finishes with it, and it is to blame. */
import { describe, expect, it } from "vitest";
import type { Script } from "../../../dsl/projection/script.ts";
import { initiate } from "../../../protocols/dkd/actions/coordinator.ts";
import type { DkdContext } from "../../../protocols/dkd/context.ts";
import { dkdScripts } from "../../../protocols/index.ts";
import { FinalizeDkdSession } from "../../../protocols/dkd/events.ts";
import type { BlindedInput, DescribeDkdSession } from "../../../protocols/index.ts";
import { write } from "../../runtime/forge.ts";
import { errorOf, found, outcomeOf, stageOf, untilOver } from "../../runtime/stage.ts";
import { dealShares, derive, dkdSession, keyOf, referenceKey } from "../fleet.ts";
import { lying, silentAt } from "../lying.ts";

const shares = dealShares(2, 3);
const reference = referenceKey(shares);
const names = ["alice", "bob", "carol"];
const { coordinator } = dkdScripts;

async function run(script: Script) {
  const stage = stageOf(3);
  const session = dkdSession(stage, shares, names);
  const cheat = { scripts: { coordinator: script } };
  const running = names.map((device) =>
    derive(stage, session, shares, device, device === "alice" ? cheat : {}),
  );
  await untilOver(stage);
  const [alice, bob, carol] = await Promise.all(running);
  return { stage, session, alice, bob, carol };
}

type Description = DescribeDkdSession;
const bank = { application: "bank", context: "vault" };

describe("an initiation that is not what it says", () => {
  it.each<[string, Script]>([
    [
      "blinds another input: shares would be used for a key that nobody approved of",
      lying(coordinator, "Initiate", (_, context: DkdContext) =>
        initiate({ ...context, device: { ...context.device, request: bank } }),
      ),
    ],
    [
      "proves nothing",
      lying(coordinator, "Initiate", (honest: BlindedInput) => ({
        ...honest,
        proof: new Uint8Array(64),
      })),
    ],
    [
      "describes another key",
      lying(coordinator, "Describe", (honest: Description) => ({ ...honest, ...bank })),
    ],
  ])("%s", async (_, script) => {
    const { stage, session, bob, carol } = await run(script);
    for (const ending of [bob, carol]) {
      const error = errorOf(ending);
      expect(error).toMatchObject({ code: "Rejected", where: { step: "Describe" } });
      expect(error.blamed).toMatchObject([{ device: "alice", reason: "BadBlind" }]);
    }
    // No participant has used its share.
    expect(stage.ledger("bob").events({ session: session.id, step: "Reveal" })).toEqual([]);
  });

  it("tells one device something else: that one leaves and blames, the others are enough", async () => {
    const script = lying(coordinator, "Describe", (honest: Description, { to }: { to: string }) =>
      to === "carol" ? { ...honest, ...bank } : honest,
    );
    const { alice, bob, carol } = await run(script);
    expect([alice, bob].map(keyOf)).toEqual([reference, reference]);
    expect(outcomeOf(bob).blamed).toEqual([]);
    expect(errorOf(carol).blamed).toMatchObject([{ device: "alice", reason: "BadBlind" }]);
  });
});

it("a finalization that names another key is refused, and blamed", async () => {
  const script = lying(coordinator, "Finalize", () => ({ checkValue: new Uint8Array(32) }));
  const { stage, session, bob, carol } = await run(script);
  const [finalized] = stage.ledger("bob").events({ session: session.id, step: "Finalize" });
  const blame = { device: "alice", reason: "DkdDispute", evidence: [found(finalized).hash] };
  for (const ending of [bob, carol]) {
    const where = { step: "Finalize" };
    expect(errorOf(ending)).toMatchObject({ code: "Rejected", where, blamed: [blame] });
  }
});

it("nobody but the coordinator finishes the session for others", async () => {
  const stage = stageOf(3);
  const session = dkdSession(stage, shares, names);
  const payload = { checkValue: new Uint8Array(32) };
  const bob = stage.device("bob");
  const { hash } = write(
    stage.ledger("bob"),
    bob,
    session,
    "Finalize",
    FinalizeDkdSession,
    payload,
  );
  const mute = { scripts: { coordinator: silentAt(coordinator, "Finalize") } };
  const endings = names.map((device) =>
    derive(stage, session, shares, device, device === "alice" ? mute : {}),
  );
  await untilOver(stage);
  for (const ending of await Promise.all(endings)) {
    expect(errorOf(ending)).toMatchObject({
      code: "Timeout",
      what: "0 of 1 events arrived by epoch 40; not heard from: alice",
      blamed: [{ device: "bob", reason: "NotInRole", evidence: [hash] }],
    });
  }
});
