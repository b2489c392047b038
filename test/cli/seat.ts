/** A user at the console of `aura device`, in the simulator. */
import { PassThrough } from "node:stream";
import { expect } from "vitest";
import { DeviceConsole } from "../../cli/device/console.ts";
import { Keyboard } from "../../cli/terminal/keyboard.ts";
import type { World } from "../hosts/device/world/world.ts";

export async function seatIn(world: World, name: string, agrees: boolean, cooldown?: number) {
  const said: string[] = [];
  const say = (line: string): void => void said.push(line);
  const console = await world.run(
    DeviceConsole.open(
      { ...world.device(name).options(), agrees, cooldown },
      { cwd: "/", out: say, error: say },
    ),
  );
  const keyboard = new PassThrough();
  void console.run(new Keyboard(keyboard, say));
  const type = (line: string): void => void keyboard.write(`${line}\n`);
  /** Waits for a line, and consumes it. */
  const hears = async (what: RegExp): Promise<string> => {
    const index = (): number => said.findIndex((line) => what.test(line));
    await world
      .until(() => index() >= 0, 600)
      .catch(() => expect.fail(`no ${what} in:\n${said.join("\n")}`));
    return said.splice(index(), 1).join();
  };
  const answers = (line: string, what: RegExp): Promise<string> => (type(line), hears(what));
  /** Types status until it has the line. */
  const shows = async (what: RegExp): Promise<string> => {
    for (let tries = 0; tries < 40 && !said.some((line) => what.test(line)); tries += 1) {
      await world.pass(30);
      await answers("status", /^Relay/);
    }
    return hears(what);
  };
  return { type, hears, answers, shows, said, quit: () => world.run(console.close()) };
}
