import { z } from 'zod';

/**
 * A list of `min` to `max` items in a request. Unlike `z.array().max()`, this schema checks the length first: zod
 * reports every invalid item, and a request can contain a million items.
 */
export function boundedList<Item extends z.ZodType>(item: Item, min: number, max: number) {
  const checkLength = (input: z.input<Item>[], context: z.RefinementCtx): unknown => {
    if (Array.isArray(input) && input.length > max)
      context.addIssue({ code: 'too_big', origin: 'array', maximum: max, input });
    return input;
  };
  return z.preprocess(checkLength, z.array(item).min(min).max(max));
}
