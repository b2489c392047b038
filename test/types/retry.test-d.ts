/** `retry` goes wherever a role has an action. */
import type { Server } from "node:http";
import { expectError, expectType } from "tsd";
import { choreography, many, one } from "../../dsl/index.ts";
import type { RoleActions } from "../../dsl/index.ts";
import { serve } from "../../hosts/server/index.ts";
import { withVersions } from "../../runtime/index.ts";
import { claim } from "../contracts/claim/generated/claim.protocol.ts";

const retry = { attempts: 3, delay: "1s" } as const;
const run = () => "done";
const voted = choreography("voted", {
  roles: { a: one, v: many },
  session: "Vote* . Next",
  within: 9,
}).collect("Vote", { by: "v", atLeast: 2, retry });
voted.broadcast("Next", { by: "a", retry });
voted.local("Next", {
  at: "a",
  action: run,
  retry: { ...retry, isFinal: (error) => (expectType<unknown>(error), true) },
});
expectError(voted.local("Next", { at: "a", action: run, retry: 3 }));
expectError(voted.broadcast("Next", { by: "a", pins: "Vote", retry }));

declare const asShop: (actions: RoleActions<typeof claim, "shop">) => void;
asShop({ Hold: run, Paid: { run, retry } });
asShop({
  Hold: run,
  Paid: { run, retry: { ...retry, isFinal: (error: Error) => error.name === "" } },
});
expectError(asShop({ Hold: run, Paid: { run, retry: { delay: "1s" } } }));
expectError(asShop({ Hold: run, Paid: { run, retry: { attempts: 3, delay: "soon" } } }));
expectError(asShop({ Hold: run, Paid: { run, retry: { ...retry, isFinal: async () => true } } }));
expectError(asShop({ Hold: run, Paid: run, Claim: { retry } }));

const both = withVersions(claim, claim);
declare const asEither: (actions: RoleActions<typeof both, "shop">) => void;
asEither({ Hold: run, Paid: { run, retry } });

declare const server: Server;
serve(claim, {
  server,
  role: "shop",
  authenticate: () => "ann",
  actions: ({ user }) => ({
    shop: { Hold: () => user, Paid: { run, retry: { attempts: 3, delay: "1s" } } },
  }),
});
