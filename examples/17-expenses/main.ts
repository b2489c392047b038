/** The web server. Claims are stored in `.aura/expenses`, and survive a restart. */
import { readFileSync } from "node:fs";
import { serve as listen } from "@hono/node-server";
import { Hono } from "hono";
import { bodyLimit } from "hono/body-limit";
import { csrf } from "hono/csrf";
import { demoBank } from "./bank.ts";
import { serveClaims } from "./claims.ts";
import { login } from "./login.ts";
import { routes } from "./routes.ts";
import { webhook } from "./webhook.ts";

const { PORT = "4714", STORE = ".aura/expenses" } = process.env;
const { DEMO_PASSWORD = "demo", COOKIE_SECRET = "demo", WEBHOOK_TOKEN = "demo" } = process.env;
const url = `http://127.0.0.1:${PORT}`;
const style = readFileSync(new URL("style.css", import.meta.url), "utf8");

const claims = serveClaims(STORE, demoBank(`${url}/webhook`));
await claims.ready;

const app = new Hono()
  .use(bodyLimit({ maxSize: 16_384 }))
  .get("/style.css", (c) => c.body(style, 200, { "Content-Type": "text/css" }))
  .route("/webhook", webhook(claims, WEBHOOK_TOKEN))
  .use(csrf())
  .route("/", login(DEMO_PASSWORD, COOKIE_SECRET))
  .route("/", routes(claims));

listen({ fetch: app.fetch, hostname: "127.0.0.1", port: Number(PORT) }, () =>
  console.log(`Expenses: open ${url}/ and log in as Ann. The default password is "demo".`),
);

for (const signal of ["SIGINT", "SIGTERM"])
  process.once(signal, () => void claims.close().finally(() => process.exit()));
