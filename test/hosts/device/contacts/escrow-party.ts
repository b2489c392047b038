/** One party of the escrow, as a process. It reports to its parent, and starts the sale when it is sent the cards. */
import { Home, createAccount, hasAccount } from "../../../../hosts/device/index.ts";
import { accepted } from "../../../../dsl/index.ts";
import { escrow } from "../../../fixtures/protocols/escrow/generated/escrow.protocol.ts";

const [folder = "", relay = ""] = process.argv.slice(2);
const report = (news: object): void => void process.send?.(news);
if (!(await hasAccount({ folder }))) await createAccount({ folder }, "phone", relay);
const home = await Home.open({
  folder,
  policy: {
    change: () => false,
    derive: () => accepted,
    reshare: () => accepted,
    sign: () => accepted,
  },
  observe: ({ step }) => report({ step }),
  onError: (error) => report({ error: String(error) }),
});
const joining = {
  inputs: { complaint: "it does not tick", decides: "buyer" },
  save: (result: string) => report({ result }),
} as const;
process.on("message", (order: string | Record<"buyer" | "seller" | "arbiter", string>) => {
  if (order === "handle") home.handle(escrow, () => joining, { with: ["contact"] });
  else if (typeof order === "string") report({ receipt: JSON.stringify(home.receipt(order)) });
  else
    report({
      session: home.start(escrow, {
        ...joining,
        participants: order,
        params: { item: "a clock", cents: 9900 },
        pace: 10,
      }).session.id,
    });
});
report({ card: await home.card() });
