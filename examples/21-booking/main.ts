/** The web server. Bookings are stored in `.aura/booking`, and survive a restart. */
import { mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { serve as listen } from "@hono/node-server";
import { Hono } from "hono";
import { bodyLimit } from "hono/body-limit";
import { csrf } from "hono/csrf";
import { demoBank } from "./bank.ts";
import { serveBookings } from "./bookings.ts";
import { demoClock } from "./clock.ts";
import { demo } from "./demo.ts";
import { routes } from "./routes.ts";

const { PORT = "4715", FOLDER = ".aura/booking" } = process.env;
const style = readFileSync(new URL("style.css", import.meta.url), "utf8");

mkdirSync(FOLDER, { recursive: true });
const clock = demoClock(join(FOLDER, "clock"));
const bookings = serveBookings(join(FOLDER, "store"), demoBank, clock.time);
await bookings.ready;

const app = new Hono()
  .use(bodyLimit({ maxSize: 16_384 }), csrf())
  .get("/style.css", (c) => c.body(style, 200, { "Content-Type": "text/css" }))
  .route("/", demo(bookings, clock))
  .route("/", routes(bookings));

listen({ fetch: app.fetch, hostname: "127.0.0.1", port: Number(PORT) }, () =>
  console.log(`Booking: open http://127.0.0.1:${PORT}/`),
);

for (const signal of ["SIGINT", "SIGTERM"])
  process.once(signal, () => void bookings.close().finally(() => process.exit()));
