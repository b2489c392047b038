/** The users' routes. The service validates each form, and checks who may answer it. */
import { ProtocolError } from "aura-choreography/server";
import { systemEntropy } from "aura-choreography/runtime";
import { Hono } from "hono";
import type { Context } from "hono";
import { statusOf } from "./bookings.ts";
import type { Bookings } from "./bookings.ts";
import { PEOPLE } from "./demo.ts";
import type { Visited } from "./demo.ts";
import { homePage, statusPage } from "./pages.ts";

type Form = Readonly<Record<string, string>>;

export function routes(bookings: Bookings): Hono<Visited> {
  async function home(c: Context<Visited>, problem?: string): Promise<Response> {
    const whose = PEOPLE[c.var.user] === "operator" ? {} : { user: c.var.user };
    const lists = await Promise.all([
      bookings.list(whose),
      bookings.list({ ...whose, ended: true, limit: 20 }),
    ]);
    // The form carries this id, so sending it twice starts only one booking.
    const id = Buffer.from(systemEntropy(4)).toString("hex");
    return c.html(homePage(c.var, lists.flat(), id, problem), problem === undefined ? 200 : 422);
  }

  async function status(c: Context<Visited>, id: string, problem?: string): Promise<Response> {
    const found = await statusOf(bookings, id, c.var.user).catch(ifUnknown);
    if (found === undefined) return c.redirect("/", 303);
    return c.html(statusPage(c.var, found, problem), problem === undefined ? 200 : 422);
  }

  return new Hono<Visited>()
    .get("/", (c) => home(c))
    .get("/bookings/:id", (c) => status(c, c.req.param("id")))
    .post("/bookings/:id/start", async (c) => {
      const id = c.req.param("id");
      const { from = "", to = "" } = await formOf(c);
      const params = { checkIn: new Date(`${from}T15:00Z`), checkOut: new Date(`${to}T10:00Z`) };
      if (!(params.checkIn > c.var.today && params.checkOut > params.checkIn))
        return home(c, "Enter a check-in after today, and a later check-out.");
      const users = { guest: c.var.user, host: "Hana", agent: "Ada" };
      const problem = await bookings.start({ id, params, users }).then(() => undefined, problemOf);
      return problem === undefined ? c.redirect(`/bookings/${id}`, 303) : home(c, problem);
    })
    .post("/bookings/:id", async (c) => {
      const id = c.req.param("id");
      const { step = "", promptId = "", euros, text } = await formOf(c);
      // Passing a branch's name as the step answers both the host's choice and that branch's
      // message.
      const value = euros === undefined ? { text } : { euros: Number(euros || Number.NaN) };
      const problem = await bookings
        .answer(id, step, value, { user: c.var.user, promptId })
        .then(() => undefined, problemOf);
      return problem === undefined ? c.redirect(`/bookings/${id}`, 303) : status(c, id, problem);
    })
    .post("/bookings/:id/reassign", async (c) => {
      if (PEOPLE[c.var.user] !== "operator") return c.text("Only an operator may do that.", 403);
      const { from = "", to = "" } = await formOf(c);
      const problem = await bookings
        .reassign(c.req.param("id"), { from, to })
        .then(() => undefined, problemOf);
      return problem === undefined ? c.redirect("/", 303) : home(c, problem);
    });
}

async function formOf(c: Context): Promise<Form> {
  return Object.fromEntries(new URLSearchParams(await c.req.text()));
}

/** Returns the message for an error that the request caused, and rethrows any other. */
function problemOf(error: unknown): string {
  if (!(error instanceof ProtocolError) || error.reason === "Closed") throw error;
  if (error.code === "NotAdmitted") return "That is not yours to answer.";
  if (error.code === "InvalidState") return "That was already answered, or has expired.";
  if (error.code === "InvalidInput") return error.issues?.[0]?.message ?? "That was not saved.";
  throw error;
}

function ifUnknown(error: unknown): undefined {
  if (error instanceof ProtocolError && error.reason === "UnknownSession") return undefined;
  throw error;
}
