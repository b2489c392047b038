/** The generator refuses contracts that undo what was used, or keep what was not paid for, and accepts their neighbours. */
import { afterAll, describe, expect, it } from "vitest";
import { risksIn, workbench } from "./workbench.ts";

const bench = workbench();
afterAll(() => bench.close());

/** A piece of a choreography: its session type, and its steps. */
type Part = readonly [session: string, steps: string];

const all = (...parts: readonly Part[]): Part => [
  parts.map(([session]) => session).join(" . "),
  parts.map(([, steps]) => steps).join(""),
];
const firstOf = ([session]: Part): string => /[A-Z]\w*/.exec(session)?.[0] ?? "";
const step = (verb: string, label: string, options: string): Part => [
  label,
  `.${verb}("${/\w+/.exec(label)?.[0]}", { ${options}${label.endsWith("?") ? `, ${verb === "call" ? "onAbort" : "onTimeout"}: "absent"` : ""} })`,
];
const tell = (label: string, by: string, more = "schema: z.int()") =>
  step("broadcast", label, `by: "${by}", ${more}`);
const send = (label: string, by: string, to: string, more = "schema: z.int()") =>
  step("send", label, `by: "${by}", to: "${to}", sealed: true, ${more}`);
const effect = (label: string, at: string) =>
  step("local", label, `at: "${at}", result: z.int(), once: true`);
const sleep = (label: string, at: string, length = 'epochs: "30d"') =>
  step("wait", label, `at: "${at}", ${length}`);
const bodies = (parts: readonly Part[]): string =>
  parts.map((part) => `${firstOf(part)}: (b) => b${part[1]}`).join(", ");
const together = (blocks: readonly Part[], arbiter?: string): Part => [
  `${arbiter === undefined ? "" : "first "}( ${blocks.map(([session]) => session).join(" || ")} )`,
  `.parallel("${blocks.map(firstOf).join(" || ")}", { ${bodies(blocks)} }${arbiter === undefined ? "" : `, { first: "${arbiter}" }`})`,
];
const either = (by: string, ...branches: readonly Part[]): Part => [
  `{ ${branches.map(([session]) => session).join(" | ")} }`,
  `.choice("${branches.map(firstOf).join(" | ")}", { by: "${by}", branches: { ${bodies(branches)} } })`,
];
const again: Part = ["Next", '.again("Next")'];
const loop = (bound: string, ...parts: readonly Part[]): Part => {
  const [session, steps] = all(...parts);
  return [`rec Next { ${session} }`, `.rec("Next", { ${bound} }, (l) => l${steps})`];
};
const stream = (...parts: readonly Part[]) => loop('until: "cancelled"', ...parts, again);
const call = (label = "Sub") =>
  step(
    "call",
    label,
    'choreography: sub, roles: { shop: "shop", buyer: "buyer", bank: "bank" }, params: () => ({})',
  );

const ROLES = "shop: one, buyer: one, bank: one";
const FAMILY = "shop: one, buyer: many, bank: one";

interface Contract {
  readonly steps: Part;
  readonly callee?: Part;
  readonly roles?: string;
}

/** Returns the step and code of each risk. */
function risksOf({ steps, callee, roles = ROLES }: Contract): readonly string[] {
  const declare = (name: string, [session, chain]: Part): string =>
    `export const ${name} = choreography("${name}", { roles: { ${roles} }, session: "${session}", params: z.object({ end: z.date().optional() }), within: "1h" })${chain}.returns("nothing");`;
  bench.write(
    "p.ts",
    `import { choreography, many, one } from "aura-choreography/dsl";
import * as z from "zod";
${callee ? declare("sub", callee) : ""}
${declare("p", steps)}`,
  );
  return risksIn(bench.folder, "p.ts").map(
    (text) => /step ([^:]+):.*\((AURA\d+)\)$/.exec(text)?.slice(1).join(" ") ?? text,
  );
}

/** Tests each contract, named by its session type. */
function judge(expected: readonly string[], contracts: readonly (Part | Contract)[]): void {
  const cases = contracts.map((each): Contract => ("steps" in each ? each : { steps: each }));
  it.each(cases.map((each) => [each.steps[0], each] as const))(
    `${expected.length > 0 ? "refuses" : "accepts"} %s, case %#`,
    (_, contract) => expect(risksOf(contract)).toEqual(expected),
  );
}

const END = "until: ({ params }) => params.end";

describe("a pause before a commit point", () => {
  const charge = effect("Charge", "shop");
  const invoice = tell("Invoice", "shop", "commits: true");
  const month = sleep("Sleep", "shop");
  const skip = tell("Skip", "buyer", "schema: z.int(), interrupts: true");
  const race = together([month, skip], "shop");
  const renew = tell("Renew", "buyer", 'schema: z.int(), within: "30d"');
  const goOn = either("shop", all(tell("More", "shop"), again), tell("Stop", "shop"));
  const paid = all(effect("Charge", "bank"), send("Paid", "bank", "shop"));

  judge(
    ["Next AURA1431"],
    [
      stream(charge, month, invoice),
      stream(charge, race, invoice),
      stream(invoice, charge, month),
      stream(together([charge, month]), invoice),
      stream(together([all(charge, month), skip], "shop"), invoice),
      stream(
        charge,
        either("shop", all(tell("Long", "shop"), month), tell("Short", "shop")),
        invoice,
      ),
      stream(charge, either("shop", all(invoice, month), all(tell("Free", "shop"), month))),
      stream(charge, sleep("Sleep", "buyer"), tell("Wake", "buyer"), invoice),
      stream(charge, tell("Quit?", "buyer", 'schema: z.int(), within: "30d"'), invoice),
      stream(paid, month, invoice),
      stream(
        effect("Charge", "bank"),
        invoice,
        sleep("Sleep", "bank"),
        send("Paid", "bank", "shop"),
      ),
      loop("atMost: 12", charge, month, invoice, goOn),
      loop("atMost: 12", charge, month, goOn),
      loop("atMost: 12", charge, race, goOn),
      loop("atMost: 12", charge, renew, goOn),
      loop("atMost: 12", charge, together([renew, skip], "shop"), goOn),
      loop("atMost: 12", charge, tell("Quit?", "buyer", 'schema: z.int(), within: "30d"'), goOn),
      { steps: loop("atMost: 12", charge, call(), goOn), callee: month },
      { steps: loop("atMost: 12", call(), month, goOn), callee: charge },
      loop("atMost: 30", sleep("Sleep", "shop", 'epochs: "1d"'), charge, goOn),
      all(loop("atMost: 12", charge, month, goOn), invoice),
      { steps: stream(charge, call(), invoice), callee: month },
      { steps: stream(call()), callee: all(charge, race, invoice) },
      {
        steps: stream(
          effect("Charge", "buyer"),
          step("collect", "Paid*", 'by: "buyer", atLeast: "all"'),
          month,
          invoice,
        ),
        roles: FAMILY,
      },
    ],
  );

  judge(
    [],
    [
      all(loop("atMost: 3", charge, sleep("Sleep", "shop", 'epochs: "5m"'), goOn), invoice),
      stream(charge, invoice, month),
      stream(charge, invoice, race),
      stream(month, charge, invoice),
      stream(paid, invoice, month),
      stream(paid, sleep("Sleep", "bank"), invoice),
      stream(charge, sleep("Sleep", "buyer"), invoice),
      stream(charge, together([invoice, month])),
      stream(together([all(charge, invoice), month])),
      stream(together([all(month, charge), skip], "shop"), invoice),
      stream(charge, tell("Note?", "buyer"), invoice, month),
      stream(charge, tell("Bill", "shop"), tell("Agree", "buyer", "commits: true"), month),
      stream(tell("Charge", "shop", "once: true, commits: true"), month),
      all(charge, race, invoice),
      { steps: stream(call(), month), callee: all(charge, invoice) },
      {
        steps: loop(
          "atMost: 12",
          charge,
          sleep("Cool", "shop", 'epochs: "1h", vetoedBy: "buyer"'),
          invoice,
          goOn,
        ),
        roles: FAMILY,
      },
    ],
  );
});

describe("a last message that does not count", () => {
  const offer = send("Offer", "shop", "buyer");
  const hold = effect("Hold", "buyer");
  const note = send("Note?", "buyer", "bank");
  const pay = send("Pay", "buyer", "bank");
  const receipt = tell("Receipt", "bank");
  const order = all(hold, offer, note);
  const race = (arbiter: string) => together([pay, send("Borrow", "buyer", "bank")], arbiter);
  const shares = step(
    "distribute",
    "Pay*",
    'by: "buyer", to: "bank", sealed: true, schema: z.int(), atLeast: "all"',
  );
  const notes = step("collect", "Note*?", 'by: "buyer", schema: z.int(), atLeast: "all"');

  judge(
    ["Pay AURA1435"],
    [
      all(order, pay),
      all(offer, note, hold, pay),
      all(hold, offer, pay, note),
      all(effect("Hold", "bank"), offer, note, pay),
      all(order, send("Pay", "buyer", "shop")),
      all(order, pay, send("Bye", "shop", "buyer")),
      all(order, pay, send("Receipt?", "bank", "buyer")),
      all(order, pay, effect("Book", "bank")),
      all(
        hold,
        offer,
        either("buyer", all(send("Gift", "buyer", "bank"), note), send("Plain", "buyer", "bank")),
        pay,
      ),
      { steps: all(order, pay, call()), callee: send("Receipt", "bank", "buyer") },
      { steps: all(call(), offer, note, pay), callee: hold },
      { steps: all(hold, offer, notes, shares), roles: FAMILY },
      { steps: all(hold, offer, shares), roles: FAMILY },
    ],
  );
  judge(["Sub AURA1435"], [{ steps: all(order, call()), callee: pay }]);
  judge(["Pay || Borrow AURA1435"], [all(order, race("buyer"))]);

  judge(
    [],
    [
      all(hold, offer, pay),
      all(offer, note, pay),
      all(order, pay, receipt),
      all(order, pay, send("Receipt", "bank", "buyer")),
      all(order, tell("Pay", "buyer")),
      all(order, race("bank")),
      all(order),
      all(effect("Hold", "shop"), offer, note, pay),
      all(hold, tell("Order", "buyer", "commits: true"), note, send("Rate", "buyer", "bank")),
      all(order, pay, either("bank", tell("Paid", "bank"), tell("Bounced", "bank"))),
      { steps: all(hold, offer, call(), pay), callee: note },
      { steps: all(order, call(), receipt), callee: pay },
      { steps: all(order, call("Sub?")), callee: pay },
      { steps: all(hold, offer, notes, shares, receipt), roles: FAMILY },
      {
        steps: all(hold, offer, send("Note?", "buyer", "shop"), send("Pay", "buyer", "shop")),
        roles: "shop: one, buyer: one",
      },
    ],
  );
});

describe("an empty message", () => {
  const data = send("Data", "shop", "buyer");
  const empty = (label: string, more = "") => send(label, "buyer", "shop", `within: "1m"${more}`);
  const race = (label: string) =>
    together([empty(label), sleep("Due", "shop", 'epochs: "1m"')], "shop");

  judge(
    [],
    [
      ...["Ack", "DataAck", "Received", "GotIt", "Ok", "Stored"].flatMap((label) => [
        all(data, empty(`${label}?`)),
        all(data, race(label)),
      ]),
      empty("Heartbeat?"),
      empty("KeepAlive?"),
      {
        steps: tell(
          "Lead?",
          "buyer",
          "only: ({ participants }) => participants.buyer[0], failover: true",
        ),
        roles: FAMILY,
      },
      all(step("local", "Work", 'at: "buyer", result: z.int()'), race("Finish")),
    ],
  );
  for (const label of [
    "Cancel",
    "Accept",
    "Backorder",
    "Acquit",
    "Delivered",
    "NotDelivered",
    "NotReceived",
    "RequestReceipt",
    "NoAck",
    "Nack",
    "NACK",
    "NAck",
    "ROLLBACK",
    "AckFailed",
  ])
    judge([`${label} AURA1631`], [all(data, empty(`${label}?`)), all(data, race(label))]);
  judge(["Done AURA1631"], [empty("Done?")]);
});

describe("a loop with a fixed date", () => {
  const rent = tell("Rent", "shop", "once: true, commits: true");
  const bid = tell("Bid", "buyer", "schema: z.int(), once: true, interrupts: true");
  const goOn = either("shop", all(tell("More", "shop"), again), tell("Stop", "shop"));
  const due = sleep("Due", "shop", END);

  judge(
    ["Due AURA1633"],
    [
      stream(due, rent),
      stream(
        rent,
        together([due, tell("Quit", "buyer", "schema: z.int(), interrupts: true")], "shop"),
      ),
    ],
  );
  judge(
    [],
    [
      stream(due, rent, sleep("Month", "shop")),
      { steps: stream(due, rent, call()), callee: sleep("Month", "shop") },
      loop("atMost: 50", together([bid, due], "shop"), goOn),
    ],
  );
});

describe("two roles that each wait for a date", () => {
  const [own, other] = [sleep("Stay", "shop", END), sleep("Rest", "buyer", END)];
  const bill = tell("Bill", "shop");
  judge([], [all(own, other, bill), all(together([own, other]), bill)]);
  judge(["Bill AURA1634"], [all(sleep("Stay", "shop", "until: () => new Date(0)"), other, bill)]);
});
