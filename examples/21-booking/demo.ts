/** Stand-ins for your login, for the calendar and for the payment provider's checkout. Anyone can use them. */
import { ProtocolError } from "aura-choreography/server";
import { Hono } from "hono";
import type { Context } from "hono";
import { getCookie, setCookie } from "hono/cookie";
import type { Bookings } from "./bookings.ts";
import type { DemoClock } from "./clock.ts";

export const PEOPLE = {
  Gus: "guest",
  Hana: "host",
  Ada: "agent",
  Ben: "agent",
  Olga: "operator",
} as const;

export interface Visit {
  readonly user: keyof typeof PEOPLE;
  readonly today: Date;
}

export interface Visited {
  readonly Variables: Visit;
}

export function demo(bookings: Bookings, clock: DemoClock): Hono<Visited> {
  return new Hono<Visited>()
    .use(async (c, next) => {
      const name = getCookie(c, "user") ?? "";
      c.set("user", isPerson(name) ? name : "Gus");
      c.set("today", clock.today());
      await next();
    })
    .post("/demo/user/:name", (c) => {
      setCookie(c, "user", c.req.param("name"), { httpOnly: true, sameSite: "Lax" });
      return back(c);
    })
    .post("/demo/skip/:days{[17]}", (c) => {
      clock.skipDays(Number(c.req.param("days")));
      return back(c);
    })
    .post("/demo/pay/:id", async (c) => {
      // The provider's webhook would make this call. With its key, a repeat does nothing, and a late payment is refunded.
      const payment = `payment-${c.req.param("id")}`;
      await bookings
        .answer(c.req.param("id"), "Paid", { payment }, { key: payment })
        .catch((error: unknown) => {
          if (!(error instanceof ProtocolError) || error.reason !== "TooLate") throw error;
        });
      return back(c);
    });
}

function isPerson(name: string): name is Visit["user"] {
  return Object.hasOwn(PEOPLE, name);
}

function back(c: Context): Response {
  const [page = "/"] = /\/bookings\/[\w-]+$/.exec(c.req.header("Referer") ?? "") ?? [];
  return c.redirect(page, 303);
}
