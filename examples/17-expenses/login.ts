/** A login with a signed cookie, in place of your own. Everyone has the same password. */
import { Hono } from "hono";
import { deleteCookie, getSignedCookie, setSignedCookie } from "hono/cookie";
import { loginPage } from "./pages.ts";

export interface LoggedIn {
  readonly Variables: {
    readonly user: string;
    readonly manager: string;
    readonly director: string;
  };
}

const staff = [
  { name: "Ann", manager: "Mia", director: "Dana" },
  { name: "Mia", manager: "Max", director: "Dana" },
  { name: "Max", manager: "Mia", director: "Dana" },
  { name: "Dana", manager: "Mia", director: "Max" },
];

/**
 * Returns the login routes, and middleware that requires a login for all routes added after them.
 */
export function login(password: string, secret: string): Hono<LoggedIn> {
  return new Hono<LoggedIn>()
    .get("/login", (c) => c.html(loginPage()))
    .post("/login", async (c) => {
      const form = new URLSearchParams(await c.req.text());
      const person = staff.find(
        ({ name }) => name.toLowerCase() === form.get("name")?.toLowerCase(),
      );
      if (person === undefined || form.get("password") !== password)
        return c.html(loginPage("Wrong name or password"), 401);
      await setSignedCookie(c, "user", person.name, secret, { httpOnly: true, sameSite: "Lax" });
      return c.redirect("/", 303);
    })
    .post("/logout", (c) => {
      deleteCookie(c, "user");
      return c.redirect("/login", 303);
    })
    .use(async (c, next) => {
      const user = await getSignedCookie(c, secret, "user");
      const person = staff.find(({ name }) => name === user);
      if (person === undefined) return c.redirect("/login", 303);
      c.set("user", person.name);
      c.set("manager", person.manager);
      c.set("director", person.director);
      return next();
    });
}
