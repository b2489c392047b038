/** The staff's routes. The service validates each form, and checks who may answer it. */
import { systemEntropy } from "aura-choreography/runtime";
import { Hono } from "hono";
import type { Context } from "hono";
import { overviewOf } from "./claims.ts";
import type { Claims } from "./claims.ts";
import type { LoggedIn } from "./login.ts";
import { homePage } from "./pages.ts";
import type { Attempt, Form } from "./pages.ts";
import { refusalOf } from "./refusal.ts";

export function routes(claims: Claims): Hono<LoggedIn> {
  async function show(c: Context<LoggedIn>, attempt?: Attempt): Promise<Response> {
    const overview = await overviewOf(claims, c.var.user);
    const nonce = Buffer.from(systemEntropy(8)).toString("hex");
    return c.html(homePage(overview, nonce, attempt), attempt?.status);
  }

  async function submit(
    c: Context<LoggedIn>,
    send: (form: Form) => Promise<void>,
  ): Promise<Response> {
    const form = Object.fromEntries(new URLSearchParams(await c.req.text()));
    const refusal = await send(form).catch(refusalOf);
    return refusal ? show(c, { ...refusal, form }) : c.redirect("/", 303);
  }

  return new Hono<LoggedIn>()
    .get("/", (c) => show(c))
    .post("/claims", (c) =>
      submit(c, ({ nonce = "", purpose = "", euros }) =>
        claims.start({
          // The nonce in the id ensures that a form sent twice starts only one claim.
          id: `${c.var.user}-${nonce}`,
          params: { claimant: c.var.user, purpose, euros: Number(euros) },
          users: { employee: c.var.user, manager: c.var.manager, director: c.var.director },
        }),
      ),
    )
    .post("/answers", (c) =>
      submit(c, ({ id = "", step = "", promptId = "", branch, ...fields }) =>
        claims.answer(id, step, branch ?? fields, { user: c.var.user, promptId }),
      ),
    );
}
