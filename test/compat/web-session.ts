/** A sale between `serve` and `connect`, with a store and a folder. The fixture's writer begins it, and its test finishes it. */
import { join } from "node:path";
import { connect } from "../../hosts/client/index.ts";
import { serve } from "../../hosts/server/index.ts";
import { virtualClock } from "../../runtime/index.ts";
import { localServer } from "../hosts/server/http.ts";
import { bank, customer, shop } from "../contracts/shop/actions.ts";
import { sale } from "../contracts/shop/generated/sale.protocol.ts";

export async function webSession(
  folder: string,
  Order: typeof customer.Order,
  user: string,
  credential?: string,
) {
  const [{ server, url }, time] = [await localServer(), virtualClock()];
  const users: string[] = [];
  const service = serve(sale, {
    server,
    time,
    role: ["shop", "bank"],
    store: join(folder, "server"),
    authenticate: () => user,
    actions: { shop, bank },
    save: (_, client) => users.push(client.user),
  });
  const run = connect(sale, {
    url,
    time,
    role: "customer",
    credential,
    room: "tea",
    folder: join(folder, "client"),
    params: { item: "tea" },
    actions: { customer: { ...customer, Order } },
  });
  const close = async (): Promise<void> => {
    await Promise.all([run.close(), service.close()]);
    server.close();
  };
  return { run, users, close };
}
