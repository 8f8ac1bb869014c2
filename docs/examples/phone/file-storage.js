import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';

/** Keeps items in a file, with the methods of React Native's AsyncStorage. */
export class FileStorage {
  #file;
  #items;

  constructor(file) {
    this.#file = file;
    this.#items = new Map(existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : []);
  }

  async getItem(key) {
    return this.#items.get(key) ?? null;
  }

  async setItem(key, value) {
    this.#items.set(key, value);
    this.#save();
  }

  async removeItem(key) {
    this.#items.delete(key);
    this.#save();
  }

  async getAllKeys() {
    return [...this.#items.keys()];
  }

  /** Replaces the file as a whole: if the program stops in between, the old one remains. */
  #save() {
    writeFileSync(`${this.#file}.new`, JSON.stringify([...this.#items]), { flush: true });
    renameSync(`${this.#file}.new`, this.#file);
  }
}
