import { readFile } from 'node:fs/promises';
import { invalidKeyPairs, namedKeyPairs } from '../config/key-pairs.ts';
import { type ConfigSources, loadConfig } from '../config/load.ts';
import { namedFiles } from '../config/missing-files.ts';
import { defaultNodeName } from '../config/node-schema.ts';
import type { Config } from '../config/schema.ts';
import { sharedFiles, sharedSettings } from '../config/shared-options.ts';
import { decodeText } from '../files/decode-text.ts';
import { fileInventory, type NextStart } from '../files/file-inventory.ts';
import type { RejectedFile } from '../files/file-report.ts';
import { flawedFiles } from '../files/flawed-files.ts';
import { parseYaml } from '../files/parse-yaml.ts';

/**
 * Returns a function that finds out what a start would read now. That includes files that nothing watches. `running` is
 * the configuration with which the process has started. If the configuration file does not have one of the
 * `optionalSections`, a start reads no file of that section.
 */
export async function nextStartReader(
  running: Config,
  sources: ConfigSources,
  optionalSections: readonly string[] = [],
): Promise<() => Promise<NextStart>> {
  const { file } = sources;
  const flawedIn = (options: object) => flawedFiles([file ?? [], namedFiles(options).map(({ path }) => path)].flat());
  // The process has started without these files, so these files are unused defaults, or belong to other services.
  const unneeded = new Set((await flawedIn(running)).map(({ path }) => path));
  let last: { readonly text: string; readonly config: Config; readonly needed: object } | undefined;

  async function readConfig(): Promise<Config | undefined> {
    if (file === undefined || unneeded.has(file)) return running;
    try {
      const text = decodeText(await readFile(file));
      if (text.trim() === '') return undefined;
      if (text !== last?.text) {
        const config = loadConfig({ ...sources, text });
        last = { text, config, needed: neededSections(config, text, optionalSections) };
      }
      return last.config;
    } catch {
      return undefined;
    }
  }

  return async () => {
    const written = await readConfig();
    const config = written ?? last?.config ?? running;
    const path = file ?? 'the environment';
    const needed = last?.needed ?? running;
    const rejected = (await flawedIn(needed)).filter((one) => !unneeded.has(one.path));
    if (written === undefined && !rejected.some((one) => one.path === path)) rejected.push({ path, flaw: 'invalid' });
    if (isOfOtherHost(config, running)) rejected.push({ path, flaw: 'meant for another host' });
    rejected.push(...(await invalidOtherKeyPairs(needed, rejected)));
    const settings = Object.entries(sharedSettings(config)).map(([option, value]) => ({ option, path, value }));
    // A process can use the file that an option named at its start, or the file that the option names now.
    const files = new Map([running, config].flatMap(sharedFiles).map((one) => [`${one.option} ${one.path}`, one]));
    return { rejected, files: [...files.values()], settings };
  };
}

/** `config` has every section, with defaults for the sections that are missing in `text`. */
function neededSections(config: Config, text: string, optional: readonly string[]): object {
  const written = Object.keys(parseYaml(text).value ?? {});
  const isNeeded = (section: string): boolean => written.includes(section) || !optional.includes(section);
  return Object.fromEntries(Object.entries(config).filter(([section]) => isNeeded(section)));
}

/** Skips a pair that is watched, and a pair with a file that is `rejected`: both are reported already. */
async function invalidOtherKeyPairs(options: object, rejected: readonly RejectedFile[]): Promise<RejectedFile[]> {
  const isWatched = (paths: readonly string[]): boolean =>
    fileInventory.watched.values().some(({ texts }) => paths.every((path) => texts.has(path)));
  const others = namedKeyPairs(options)
    .entries()
    .filter(([, paths]) => !isWatched(paths) && !rejected.some(({ path }) => paths.includes(path)));
  return (await invalidKeyPairs(new Map(others))).map(({ name }) => ({ path: name, flaw: 'invalid' }));
}

/**
 * Whether `next` names another node than this host has, because a node keeps its name as long as its data. A host that
 * has had no node may get a node with any name.
 */
function isOfOtherHost(next: Config, running: Config): boolean {
  const { startedNodeName } = fileInventory;
  if (startedNodeName === undefined && running.node.name === defaultNodeName) return false;
  return next.node.name !== (startedNodeName ?? running.node.name);
}
