/** A world whose devices run a release: the built checkout that is the program's first argument. */
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { PLATFORM } from "../../../hosts/device/folder/platform.ts";
import type { Home } from "../../../hosts/device/index.ts";
import { World } from "../../hosts/device/world/world.ts";

const [checkout = "."] = process.argv.slice(2);
export const released = (path: string): string => pathToFileURL(resolve(checkout, path)).href;
const agent: typeof import("../../../hosts/device/index.ts") = await import(
  released("dist/hosts/device/index.js")
);
const platform: { readonly PLATFORM: symbol } = await import(
  released("dist/hosts/device/home/platform.js")
);

export class ReleasedWorld extends World {
  #options(name: string) {
    const options = this.device(name).options();
    return { ...options, [platform.PLATFORM]: options[PLATFORM] };
  }

  /** Creates an account, and opens its first device. */
  async create(name: string): Promise<Home> {
    await this.run(agent.createAccount(this.#options(name), name, "ws://relay.invalid"));
    return this.open(name);
  }

  override join(name: string, code: string): Promise<void> {
    const options = this.#options(name);
    return agent.joinAccount(options, name, code, options.time);
  }

  override async open(name: string): Promise<Home> {
    return (this.device(name).home = await this.run(agent.Home.open(this.#options(name))));
  }
}
