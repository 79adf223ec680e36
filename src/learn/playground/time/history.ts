/** The history of a page: its state after each press, for Undo and Redo. States are immutable. */
export class History<State> {
  #current: State;
  readonly #past: State[] = [];
  #future: State[] = [];
  readonly #deriveEarlier: () => State | null;

  /**
   * A page that opens in the middle of a run has recorded no past. `deriveEarlier` then returns the
   * state before the current one, or null at the start of the run.
   */
  constructor(current: State, deriveEarlier: () => State | null) {
    this.#current = current;
    this.#deriveEarlier = deriveEarlier;
  }

  get current(): State {
    return this.#current;
  }

  /** The recorded states before the current one, oldest first. */
  get past(): readonly State[] {
    return this.#past;
  }

  get canUndo(): boolean {
    return this.#past.length > 0 || this.#deriveEarlier() !== null;
  }

  get canRedo(): boolean {
    return this.#future.length > 0;
  }

  /** Records a press. If the state `continuesPress`, one Undo takes back the previous one too. */
  record(state: State, continuesPress = false): void {
    if (!continuesPress) this.#past.push(this.#current);
    this.#current = state;
    this.#future = [];
  }

  undo(): void {
    const earlier = this.#past.pop() ?? this.#deriveEarlier();
    if (earlier === null) return;
    this.#future.push(this.#current);
    this.#current = earlier;
  }

  redo(): void {
    const later = this.#future.pop();
    if (later === undefined) return;
    this.#past.push(this.#current);
    this.#current = later;
  }
}
