import { type PathRequest, placeholder } from './requests.ts';

/**
 * Returns a wrk script that sends `request` with each of `tokens` in turn. Requests that do not vary are formatted
 * once, so that wrk needs little CPU time.
 */
export function wrkScript({ method, path, body, headers, values }: PathRequest, tokens: readonly string[]): string {
  const all = { Host: '127.0.0.1', ...(body === undefined ? {} : { 'Content-Type': 'application/json' }), ...headers };
  const fields = Object.entries(all).map(([name, value]) => `["${name}"] = fill("${value}")`);
  const next = values === 'unique' ? `"${crypto.randomUUID()}-" .. at` : 'values[at % #values + 1]';
  return `local tokens, values, formatted, at = {}, {}, {}, 0
for token in ("${tokens.join(' ')}"):gmatch("%S+") do tokens[#tokens + 1] = token end
for value in ([==[${Array.isArray(values) ? values.join(' ') : '-'}]==]):gmatch("%S+") do values[#values + 1] = value end
local function fill(text) return (text:gsub("${placeholder}", function() return ${next} end)) end
function request()
  at = at + 1
  local token = tokens[at % #tokens + 1]
  if ${values !== undefined} or not formatted[token] then
    local headers = { Authorization = "Bearer " .. token, ${fields.join(', ')} }
    formatted[token] = wrk.format("${method}", fill("${path}"), headers${body === undefined ? '' : `, fill([==[${body}]==])`})
  end
  return formatted[token]
end
`;
}
