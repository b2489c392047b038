/** Resharing with somebody who cheats: it is named with the evidence, and the old shares are as good as before. */
import { describe, expect, it } from "vitest";
import type { Script } from "../../../dsl/projection/script.ts";
import { rejected } from "../../../dsl/index.ts";
import { resharingScripts } from "../../../protocols/resharing/index.ts";
import { secretFor } from "../../../protocols/dealing.ts";
import type * as events from "../../../protocols/resharing/events.ts";
import { scalars, sumOfProducts } from "../../../runtime/crypto/ristretto.ts";
import { weightIn } from "../../../runtime/crypto/secret-sharing.ts";
import { flipped } from "../../runtime/crypto/refusal.ts";
import { deviceNames, errorOf, found, outcomeOf } from "../../runtime/stage.ts";
import { dealShares, undivided } from "../fleet.ts";
import { lying, silentAt } from "../lying.ts";
import { reshare } from "./run.ts";

const { dealer, member, proposer } = resharingScripts;
const shares = dealShares(2, 3);
const members = deviceNames.slice(0, 4);
const plan = { shares, dealers: deviceNames.slice(0, 2), members, threshold: 3 };
const nothing = new Uint8Array(32);

type Dealing = events.DistributeSubShare;
type Answer = events.AcknowledgeSubShares;

const dealing = (change: (own: Dealing) => Partial<Dealing>): Script =>
  lying(dealer, "DistributeSubShare", (own: Dealing) => ({ ...own, ...change(own) }));
const committing = (change: (own: Dealing["coefficients"]) => Dealing["coefficients"]): Script =>
  dealing(({ coefficients }) => ({ coefficients: change(coefficients) }));
const answering = (change: (own: Answer) => Partial<Answer>): Script =>
  lying(member, "Acknowledge", (own: Answer) => ({ ...own, ...change(own) }));

describe("whoever cheats is named by all others, with the evidence", () => {
  const [deal, answer] = ["DistributeSubShare", "Acknowledge"];
  it.each<[string, string, string, Script]>([
    [
      "shares another secret than its share of the key",
      deal,
      "WrongShare",
      committing((own) => own.toReversed()),
    ],
    [
      "shares it for another threshold",
      deal,
      "BadPolynomial",
      committing((own) => own.slice(0, 2)),
    ],
    ["commits to the identity", deal, "BadPolynomial", committing((own) => own.with(2, nothing))],
    [
      "leaves a member out",
      deal,
      "BadPolynomial",
      dealing((own) => ({ shares: own.shares.slice(1) })),
    ],
    [
      "deals one member what does not open",
      deal,
      "BadShare",
      dealing((own) => ({ shares: own.shares.with(3, flipped(found(own.shares[3]), 1150)) })),
    ],
    [
      "deals one member the share of another",
      deal,
      "BadShare",
      dealing((own) => ({ shares: own.shares.with(3, found(own.shares[2])) })),
    ],
    [
      "deals shares of another polynomial",
      deal,
      "BadShare",
      committing((own) => own.with(2, found(own[1]))),
    ],
    [
      "does not know its share",
      answer,
      "BadProof",
      answering(({ proof }) => ({ proof: flipped(proof, 0) })),
    ],
    [
      "complains, and shows another key than it made",
      answer,
      "FalseComplaint",
      answering(() => ({ complaints: [{ dealer: "alice", key: nothing }] })),
    ],
    [
      "complains of somebody who deals nothing",
      answer,
      "FalseComplaint",
      answering(() => ({ complaints: [{ dealer: "dave", key: nothing }] })),
    ],
    [
      "has no key for each dealer",
      "Join",
      "BadKeys",
      lying(member, "Join", ({ keys }: events.JoinResharing) => ({ keys: keys.slice(1) })),
    ],
    [
      "makes keys that are none, and complains",
      answer,
      "FalseComplaint",
      lying(member, "Join", ({ keys }: events.JoinResharing) => ({
        keys: keys.map((key) => key.map(() => 255)),
      })),
    ],
  ])("%s", async (_, step, reason, script) => {
    const { endings, events: written } = await reshare(plan, {
      scripts: { [`${script.role} of bob`]: script },
    });
    const { hash } = found(written.find((event) => event.step === step && event.author === "bob"));
    const { blamed } = errorOf(endings["proposer of alice"]);
    expect(blamed).toMatchObject([{ device: "bob", reason }]);
    expect(blamed[0]?.evidence).toContain(hash);
    // Who was slower hears that somebody else has given up.
    for (const ending of Object.values(endings)) {
      expect(errorOf(ending).blamed.filter(({ device }) => device !== "bob")).toEqual([]);
    }
  });

  it.each<[string, string, Script]>([
    [
      "describes another key",
      "BadProposal",
      lying(proposer, "Propose", (key: events.ProposeResharing) => ({
        ...key,
        commitments: key.commitments.toReversed(),
      })),
    ],
    [
      "describes the key of another account",
      "BadProposal",
      lying(proposer, "Propose", (key: events.ProposeResharing) => ({
        ...key,
        account: "another",
      })),
    ],
    [
      "ends with another package",
      "PackageMismatch",
      lying(proposer, "Finalize", () => ({ packageHash: nothing })),
    ],
  ])("a proposer that %s", async (_, reason, script) => {
    const { endings } = await reshare(plan, { scripts: { "proposer of alice": script } });
    for (const name of ["dealer of bob", "member of dave"]) {
      expect(errorOf(endings[name]).blamed).toMatchObject([{ device: "alice", reason }]);
    }
  });
});

it("a dealer that waits for the others, and cancels out what they have dealt, is named", async () => {
  let show: (dealt: Dealing) => void = () => undefined;
  const dealt = new Promise<Dealing>((resolve) => (show = resolve));
  const first = dealing((own) => {
    show(own);
    return own;
  });
  const last = lying(dealer, "DistributeSubShare", async (own: Dealing) => {
    const { coefficients } = await dealt;
    const factor = scalars.div(weightIn([1, 2], 1), weightIn([1, 2], 2));
    const cancels = sumOfProducts([found(coefficients[2])], [scalars.sub(0n, factor)]);
    return { ...own, coefficients: own.coefficients.with(2, cancels) };
  });
  const scripts = { "dealer of alice": first, "dealer of bob": last };
  const { endings } = await reshare(plan, { scripts });
  expect(errorOf(endings["member of dave"]).blamed).toMatchObject([
    { device: "bob", reason: "BadShare" },
  ]);
});

it("who complains without a reason is named: the key that it shows opens a good share", async () => {
  const script = lying(member, "Acknowledge", (_, context: Parameters<typeof secretFor>[1]) => ({
    proof: new Uint8Array(),
    complaints: [{ dealer: "alice", key: secretFor("alice", context) }],
  }));
  const { endings } = await reshare(plan, { scripts: { "member of bob": script } });
  expect(errorOf(endings["dealer of alice"]).blamed).toMatchObject([
    { device: "bob", reason: "FalseComplaint" },
  ]);
});

it.each<[string, Script]>([
  ["Join", silentAt(member, "Join")],
  ["DistributeSubShare", silentAt(dealer, "DistributeSubShare")],
  ["Acknowledge", silentAt(member, "Acknowledge")],
])("whoever says nothing at %s is named without blame", async (_, script) => {
  const { endings } = await reshare(plan, { scripts: { [`${script.role} of bob`]: script } });
  expect(errorOf(endings["proposer of alice"])).toMatchObject({
    code: "Timeout",
    missing: ["bob"],
    blamed: [],
  });
});

it("a dealer that does not want that keeps its share to itself", async () => {
  const approve = () => rejected("NotNow", "the holder says no");
  const { endings, kept, events: written } = await reshare(plan, { inputs: { bob: { approve } } });
  expect(errorOf(endings["dealer of bob"]).what).toMatch(/does not approve .*NotNow/);
  expect(errorOf(endings["member of dave"]).blamed).toEqual([]);
  expect(written.filter(({ type }) => type === "DistributeSubShare")).toEqual([]);
  expect(kept).toEqual({});
});

it.each<[string, Script, readonly string[]]>([
  ["says nothing", silentAt(dealer, "DistributeSubShare"), []],
  ["cheats", committing((own) => own.toReversed()), ["bob"]],
])("goes on without a dealer that %s, where the others are enough", async (_, script, blamed) => {
  const three = { ...plan, dealers: deviceNames.slice(0, 3) };
  const { endings, kept } = await reshare(three, { scripts: { "dealer of bob": script } });
  expect(outcomeOf(endings["proposer of alice"]).blamed.map(({ device }) => device)).toEqual(
    blamed,
  );
  expect(undivided(members.map((id) => found(kept[id])))).toEqual(undivided(shares));
});

it("a session that names a lower threshold than the key has gets nothing from honest dealers", async () => {
  const { endings, events: written } = await reshare(plan, { params: { threshold: 1 } });
  expect(errorOf(endings["proposer of alice"]).what).toMatch(
    /key, threshold or members do not match/,
  );
  expect(written.filter(({ type }) => type === "DistributeSubShare")).toEqual([]);
});
