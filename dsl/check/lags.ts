/**
 * Upper bounds on how far each role can lag behind each other role at one point of a choreography,
 * when no device is faulty. It is a difference-bound matrix (Dill, "Timing assumptions and
 * verification of finite-state concurrent systems", 1989). `lateness.ts` uses it to find deadlines
 * that expire before the sender can act.
 *
 * Times are in epochs, which are seconds by default. After only p has slept for 10 epochs,
 * `behind("p", "q")` is 10 and `behind("q", "p")` is -10. Once q has received a message from p,
 * both are 0 again. An "author" is the sender of an event, and a "family" a role with many devices.
 */
export class Lags {
  readonly #behind: ReadonlyMap<string, ReadonlyMap<string, number>>;

  private constructor(behind: ReadonlyMap<string, ReadonlyMap<string, number>>) {
    this.#behind = behind;
  }

  /** Returns the initial matrix of lags, in which all roles start at the same time. */
  static none(roles: readonly string[]): Lags {
    return new Lags(new Map(roles.map((a) => [a, new Map(roles.map((b) => [b, 0]))])));
  }

  /**
   * Returns the maximum number of epochs by which `a` can lag behind `b`. If both are the same
   * family, it is the lag between two of its members.
   */
  behind(a: string, b: string): number {
    return this.#behind.get(a)?.get(b) ?? 0;
  }

  /**
   * Returns the bounds on how far each role lags behind the others after `roles` have slept for
   * `span` epochs.
   */
  sleep(roles: readonly string[], span: number): Lags {
    return this.#map((a, b, lag) => {
      if (roles.includes(a) === roles.includes(b)) return lag;
      return roles.includes(a) ? lag + span : lag - span;
    });
  }

  /**
   * Returns the lags after `roles` have waited for an optional event of `author`, each for at most
   * `spanOf(role)` epochs. Either all of them see the event, or all time out. So they can fall
   * behind a role that does not wait by their whole timeout.
   */
  mayTimeOut(roles: readonly string[], author: string, spanOf: (role: string) => number): Lags {
    return this.#map((a, b, lag) => {
      if (!roles.includes(a)) return lag;
      // Role `b` does not wait, so `a` can lose its whole timeout against it.
      if (!roles.includes(b) && b !== author) return lag + spanOf(a);
      // The awaited event releases both roles at once, or else both time out.
      return Math.max(lag, 0, lag + spanOf(a) - spanOf(b));
    });
  }

  /**
   * Returns the lags after `role` has received an event of `author`. It continues at the later of
   * its own time and the author's, which for a family is that of its slowest member.
   */
  receive(role: string, author: string): Lags {
    const lagBehindAuthor = this.behind(role, author);
    return this.#map((a, b, lag) => {
      // Members that wait for the same event can only get closer to each other.
      if (a === role && b === role)
        return role === author ? 0 : Math.max(Math.min(lag, lagBehindAuthor), 0);
      // The receiver can now be as late as the author.
      if (a === role) return Math.max(lag, this.behind(author, b));
      if (b !== role) return lag;
      // No role lags behind the receiver by more than it lags behind the author.
      return Math.min(lag, a === author ? 0 : this.behind(a, author));
    });
  }

  /**
   * Returns the bounds on how far roles lag behind each other after one member of `family` has
   * received an event of `author`, while the other members did not wait.
   */
  receiveAtOne(family: string, author: string): Lags {
    return this.#map((a, b, lag) => (a === family ? Math.max(lag, this.behind(author, b)) : lag));
  }

  /**
   * Returns how far the roles can lag behind each other after one member of `family` has timed out
   * after `span` epochs, while the other members did not wait.
   */
  timeOutAtOne(family: string, span: number): Lags {
    return this.#map((a, b, lag) => (a === family && b === family ? lag + span : lag));
  }

  /** Joins two control-flow paths, by taking the larger bound for each pair of roles. */
  or(other: Lags | undefined): Lags {
    if (other === undefined) return this;
    return this.#map((a, b, lag) => Math.max(lag, other.behind(a, b)));
  }

  isSame(other: Lags): boolean {
    return [...this.#behind].every(([a, row]) =>
      [...row].every(([b, lag]) => lag === other.behind(a, b)),
    );
  }

  /**
   * Skips ahead in a loop. `before` holds the lags one iteration ago, and each lag that has grown
   * since then grows by the same amount another `times` times.
   */
  grownSince(before: Lags, times: number): Lags {
    return this.#map((a, b, lag) => {
      const growth = lag - before.behind(a, b);
      return growth > 0 && times > 0 ? lag + growth * times : lag;
    });
  }

  #map(change: (a: string, b: string, lag: number) => number): Lags {
    return new Lags(
      new Map(
        [...this.#behind].map(([a, row]) => [
          a,
          new Map([...row].map(([b, lag]) => [b, change(a, b, lag)])),
        ]),
      ),
    );
  }
}
