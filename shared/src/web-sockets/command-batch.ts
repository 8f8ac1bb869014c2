/**
 * Characters of text after which a batch is sent without waiting, so that no side is busy with one message for long.
 */
export const maxBatchCharacters = 1024 * 1024;

/** Collects the commands of one turn of the event loop, so that they need only one write to their link. */
export class CommandBatch<Command> {
  readonly #write: (json: string) => void;
  #commands: Command[] = [];
  #characters = 0;
  #sent = 0;

  constructor(write: (json: string) => void) {
    this.#write = write;
  }

  /** Returns the command's number, which counts all commands of the link. `characters`: the text that it carries. */
  add(command: Command, characters = 0): number {
    if (this.#characters >= maxBatchCharacters) this.flush();
    if (this.#commands.length === 0) setImmediate(() => this.flush());
    this.#characters += characters;
    return this.#sent + this.#commands.push(command) - 1;
  }

  /** Returns the command with this number if it has not been sent, so that it can still be changed. */
  unsent(number: number): Command | undefined {
    return number < this.#sent ? undefined : this.#commands[number - this.#sent];
  }

  flush(): void {
    const commands = this.#commands;
    if (commands.length === 0) return;
    this.#commands = [];
    this.#characters = 0;
    this.#sent += commands.length;
    this.#write(JSON.stringify(commands));
  }
}
