/** What one dishonest member cannot achieve through the records and follow-ups of keys. */
import { expect, it } from "vitest";
import { accepted, rejected } from "../../../../dsl/index.ts";
import { aboutKey, resharingProtocol } from "../../../../protocols/index.ts";
import { keyChangeProtocol } from "../../../../protocols/key-change/index.ts";
import { noteType } from "../../../../runtime/ledger/notes.ts";
import { anything } from "../../../../runtime/schema.ts";
import { found } from "../../../runtime/stage.ts";
import { Scene, of } from "./scene.ts";

it("a stolen device cannot move the key by a forged record, a false follow-up or consent to something else", async () => {
  const both = of(2, "laptop", "phone");
  const w = await Scene.create(both.members, ["bob", "cy"]);
  await w.run(w.on("laptop").makeKey("dkd", both));
  await w.run(w.on("laptop").entrust("dkd", of(2, "bob", "cy")));
  const asked = await w.answerWith("laptop", ({ operation }) => operation === "reshare");
  w.device("laptop").policy = { reshare: () => rejected("No", "no") };
  const { agent, constitution } = w.on("phone");
  const { groupKey, packageHash } = found(constitution.keys[0]);

  const certificate = {
    keyset: "dkd",
    members: ["bob"],
    commitments: [groupKey],
    session: "00",
    proofs: [new Uint8Array(64)],
  };
  noteType("keys", "RecordGuardianPackage", anything()).write(agent, {
    certificate,
    serial: 2 ** 50,
    excluded: [],
  });
  const never = (): Promise<void> => new Promise(() => undefined);
  for (const [operation, sharing] of [
    ["entrust", of(1, "bob")],
    ["reshare", both],
  ] as const) {
    const keys = [{ keyset: "dkd", ...sharing, before: { groupKey, packageHash, threshold: 2 } }];
    agent.start(keyChangeProtocol, {
      participants: { proposer: "phone" },
      params: {
        operation,
        keys,
        remove: [],
        asked: both.members,
        height: 0,
        deadline: 2 ** 40,
        pace: 1,
        automatic: true,
      },
      inputs: { awaitConsent: never, apply: never },
    });
  }
  await w.settle();
  expect(asked).toHaveLength(2);

  const key = found(await w.on("phone").key("dkd"));
  for (const receiver of ["bob", "phone"]) {
    const { result } = agent.start(resharingProtocol, {
      participants: { proposer: "phone", dealer: both.members, member: [receiver] },
      params: { ...aboutKey(key.publicPackage), nextThreshold: 1 },
      inputs: {
        account: agent.ledger.account,
        key,
        approve: () => accepted,
        save: () => undefined,
      },
    });
    await expect(w.run(result)).rejects.toThrow(/does not approve/);
  }
  expect((await w.on("laptop").status()).keys).toMatchObject([{ guardians: of(2, "bob", "cy") }]);
});
