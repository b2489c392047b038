/** Natural mistakes, each written into the correct contract or application of `order/`. */
import { readFileSync } from "node:fs";

/** `cause` is part of the message's first line. The error is on the edited line, or else on the one that has `at`. */
type Edit = readonly [
  name: string,
  right: string | RegExp,
  wrong: string,
  cause: string,
  at?: string,
];

export interface Mistake {
  readonly name: string;
  readonly text: string;
  readonly line: number;
  readonly cause: string;
}

const inContract: readonly Edit[] = [
  [
    "from-for-by",
    'by: "customer"',
    'from: "customer"',
    "'from' is not an option of send: write by",
  ],
  ["two-receivers", 'to: "shop"', 'to: ["shop", "bank"]', "to takes one role's name"],
  ["no-receiver", 'to: "shop",', "", "add to, the role that receives", '.send("Cart"'],
  [
    "broadcast-to",
    'within: "5m"',
    'to: "customer"',
    "use send, with sealed: true if it is private",
  ],
  ["misspelt-role", 'by: "shop"', 'by: "shpo"', '"shpo"'],
  ["timeout-for-within", 'within: "5m"', 'timeout: "5m"', "write within"],
  ["duration-in-words", '"5m"', '"5 minutes"', "30s, 5m, 2h or 3d"],
  ["bare-shape", "z.object({ cents: z.int() })", "{ cents: z.int() }", 'SchemaSuchAs<"z.object('],
  [
    "schema-as-payload",
    "schema: z.object({ cents",
    "payload: z.object({ cents",
    "add a schema or an event, as the type of its payload (payload takes a function",
    '.broadcast("Quote"',
  ],
  ["by-for-at", 'at: "bank"', 'by: "bank"', "'by' is not an option of local: write at"],
  ["value-as-result", "type<string>()", '"string"', 'WrittenAs<"type<T>()"'],
  [
    "roles-as-list",
    "{ customer: one, shop: one, bank: one }",
    '["customer", "shop", "bank"]',
    "write roles as {",
  ],
  ["misspelt-label", '.send("Card"', '.send("Crad"', '"Card"'],
  ["missing-branch", /Buy: .*/, "", "there is no branch 'Buy'", ".choice("],
  ["private-result", 'returns("Done")', 'returns("Paid")', "'Paid' is not known to everyone"],
];

const inApplication: readonly Edit[] = [
  [
    "async-payload",
    "cents: Cart.items.length",
    "cents: Cart.items.join()",
    "Promise<{ cents: string; }>' is not assignable to type 'ActionReturning<{ cents: number; }",
  ],
  ["misspelt-field", "{ number: Paid", "{ id: Paid", "ActionReturning<{ number: string; }"],
  [
    "no-return",
    '() => ({ items: ["tea"] })',
    '() => { console.log("tea"); }',
    "ActionReturning<{ items",
  ],
  [
    "value-for-action",
    '() => ({ items: ["tea"] })',
    '{ items: ["tea"] }',
    "ActionReturning<{ items",
  ],
  [
    "unseen-value",
    "({ Paid })",
    "({ Paid, Card })",
    "'Card' does not exist on type 'ValuesKnownTo<\"shop\"",
  ],
  ["missing-action", "Card: ask,", "", "'Card' is missing", "const customer"],
  [
    "foreign-step",
    "{ accept: () => accepted }",
    "() => ({ cents: 1 })",
    "'Quote' is a step of shop",
  ],
  [
    "boolean-choice",
    '(Quote.cents < 500 ? "Buy" : "Leave")',
    "Quote.cents < 500",
    "=> boolean' is not assignable to type 'ActionReturning<",
  ],
  ["boolean-accept", "() => accepted", "({ cents }) => cents < 500", "AcceptedOrRejected"],
  ["contract-for-protocol", "serve(order", "serve(contract", "import its protocol"],
  [
    "actions-without-role",
    "actions: { customer }",
    'actions: { Cart: ask, "Buy | Leave": ask, Card: ask }',
    "ActionsByRoleName",
  ],
  ["unknown-role", 'role: "customer"', 'role: "client"', "RolesOf<"],
  [
    "no-authenticate",
    "authenticate: () => true,",
    "",
    'MissingOption<"authenticate">',
    "serve(order",
  ],
  ["missing-participant", ', bank: "cy"', "", "'bank' is missing"],
  ["no-params", 'params: { currency: "GBP" },', "", 'MissingOption<"params">', "home.start("],
];

const alsoInContract: readonly Edit[] = [
  ["schema-on-local", "result: type<string>()", "schema: z.string()", "write result: type<T>()"],
  ["uncalled-schema", "schema: z.string(),", "schema: z.string,", "SchemaSuchAs"],
  ["type-as-schema", "schema: z.string(),", "schema: type<string>(),", "SchemaSuchAs"],
  ["send-to-everyone", 'to: "shop"', 'to: "everyone"', '"everyone"'],
  ["misspelt-sender", 'by: "customer"', 'by: "custmer"', "Did you mean"],
  ["two-senders", 'by: "shop"', 'by: ["shop", "bank"]', "'string[]' is not assignable"],
  ["at-for-by", 'by: "customer",\n    branches', 'at: "customer",\n    branches', "write by"],
  ["from-in-branch", '"Buy", { by', '"Buy", { from', "write by"],
  ["role-as-string", "shop: one", 'shop: "one"', "import one and many"],
  ["bare-params", "z.object({ currency: z.string() })", "{ currency: z.string() }", "SchemaSuchAs"],
  ["head-timeout", 'within: "30s"', 'timeout: "30s"', "write within"],
  ["head-duration", '"30s"', '"30 seconds"', "30s, 5m, 2h or 3d"],
  ["misspelt-decider", 'customer",\n    branches', 'custmer",\n    branches', "Did you mean"],
  ["unmarked-optional", 'within: "5m"', 'onTimeout: "absent"', "write 'Quote?'"],
];

const alsoInApplication: readonly Edit[] = [
  ["contract-in-connect", "connect(order", "connect(contract", "import its protocol"],
  ["contract-in-play", "play(order", "play(contract", "import its protocol"],
  ["contract-in-start", "start(order", "start(contract", "import its protocol"],
  [
    "contract-in-actions",
    "declare const",
    'type Shop = RoleActions<typeof contract, "shop">;\ndeclare const',
    "ProtocolFromGeneratedFolder",
  ],
  [
    "contract-with-inline-actions",
    "declare const",
    'serve(contract, { role: "shop", actions: { shop: { Quote: ({ Cart }) => ({ cents: Cart.items.length }), Done: ask } } });\ndeclare const',
    "import its protocol",
  ],
  ["misspelt-action", "Card: ask", "card: ask", "Did you mean to write 'Card'"],
  ["misspelt-undo", "undo:", "rollback:", "'rollback' does not exist"],
  ["port-for-server", "  server,", "  port: 80,", "'port' does not exist"],
  [
    "connect-without-params",
    'params: { currency: "EUR" },',
    "",
    'MissingOption<"params">',
    "connect(order",
  ],
  [
    "play-without-actions",
    "actions: { customer, shop, bank },",
    "",
    'MissingOption<"actions">',
    ".play(",
  ],
];

const read = (name: string): string => readFileSync(`test/messages/order/${name}.ts`, "utf8");
const contract = read("choreography");
const application = `${read("app").replace('"./', '"../order/')}import { order as contract } from "../order/choreography.ts";\n`;

function written(source: string, edits: readonly Edit[]): readonly Mistake[] {
  return edits.map(([name, right, wrong, cause, at]) => {
    const [before = ""] = source.split(at ?? right);
    const line = before.split("\n").length;
    return { name: `order-${name}`, text: source.replace(right, wrong), line, cause };
  });
}

/** The model-chosen mistakes on which `suite.ts` measures the length of compile errors. */
export const thirty = [...written(contract, inContract), ...written(application, inApplication)];

export const mistakes = [
  ...thirty,
  ...written(contract, alsoInContract),
  ...written(application, alsoInApplication),
];
