/** Helpers for tests of keys and recovery on whole devices. */
import { assert, onTestFinished } from "vitest";
import type { AccountDevice, KeyChange, Policy, Sharing } from "../../../../hosts/device/index.ts";
import { World } from "../world/world.ts";

export const MAIL = { application: "mail", context: "ada" };
export const LOGIN = {
  purpose: "login",
  message: Uint8Array.of(1),
  until: new Date(2 ** 32 * 1000),
};

export function of(threshold: number, ...members: readonly string[]): Sharing {
  return { members, threshold };
}

export class Scene extends World {
  /** The test fails if any device reports an error. */
  static async create(
    devices: readonly string[],
    guardians: readonly string[] = [],
    options: { readonly cooldown?: number } = {},
  ): Promise<Scene> {
    const scene = new Scene(1, options);
    onTestFinished(() => assert.deepEqual(scene.errors, []));
    await scene.account(devices, guardians);
    await scene.settle();
    return scene;
  }

  on(name: string): AccountDevice {
    return this.home(name).account;
  }

  /** Restarts the device with a `keyChange` policy, and returns the list of its questions. */
  async answerWith(
    name: string,
    answer: NonNullable<Policy["keyChange"]>,
  ): Promise<readonly KeyChange[]> {
    const asked: KeyChange[] = [];
    const keyChange: typeof answer = (change, asking) => (
      asked.push(change),
      answer(change, asking)
    );
    await this.close(name);
    await this.open(name, { policy: { ...this.device(name).options().policy, keyChange } });
    await this.settle();
    return asked;
  }

  /** The kinds of question that the user was asked since the last call. */
  takeQuestions(name: string): readonly string[] {
    return this.device(name)
      .questions.splice(0)
      .map(({ kind }) => kind);
  }

  /** Each device comes online alone for a moment. */
  async visit(...names: readonly string[]): Promise<void> {
    for (const name of names) {
      await this.open(name);
      await this.pass(20);
      await this.close(name);
      await this.pass(3600);
    }
  }
}
