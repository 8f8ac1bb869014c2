# The programs that docs/operations/cluster.md uses, for hosts that are network namespaces. Each host has a directory
# $HOSTS/NAME with its files, its logs, and `pid`, a process in its namespace. The first functions run on the operator's
# machine, the others on a host.

ssh() { # root@HOST COMMAND…
  local host=$HOSTS/${1#*@}
  shift
  local commands=$*
  commands=${commands// \/var\// $host/var/}
  commands=${commands// \/etc\// $host/etc/}
  HOST=$host PATH=$host/bin:$PATH nsenter --net="/proc/$(cat "$host/pid")/ns/net" \
    bash -euo pipefail -c "source '$PROGRAMS'; cd '$host'; $commands"
}

scp() { # FILE root@HOST:
  local host=${2#*@}
  cp "$1" "$HOSTS/${host%:}/"
}

rsync() { # -a --chown=grapevine: DIRECTORY/ root@HOST:DIRECTORY/
  local target=${4#*@}
  mkdir -p "$HOSTS/${target/:/}"
  cp -a "$3." "$HOSTS/${target/:/}"
}

npm() { # install --global FILE; the package is a script that starts the program
  install -D -m 755 "$3" bin/grapevine
}

replace_file() { # SOURCE TARGET
  if cmp --silent "$1" "$2"; then
    echo "$1 has to differ from the current file: see generated/wrong-folders.ts" >&2
    return 1
  fi
  cp "$1" "$2"
}

power_off() { # HOST…
  local host pid
  for host in "$@"; do
    for pid in $(cat "$HOSTS/$host"/*.pid "$HOSTS/$host/pid" 2> /dev/null); do
      kill -KILL "$pid" 2> /dev/null || true
      while kill -0 "$pid" 2> /dev/null; do sleep 0.05; done
    done
  done
}

systemctl() { # enable --now | disable --now | start | stop | restart | reload, UNIT…
  local command=$1 unit
  shift
  [ "$1" = --now ] && shift
  if [ "$command" = reload ]; then
    for unit in "$@"; do kill -HUP "$(cat "${unit#*@}.pid")"; done
    return
  fi
  if [[ $command != enable && $command != start ]]; then
    for unit in "$@"; do kill "$(cat "${unit#*@}.pid")"; done
    for unit in "$@"; do until ! kill -0 "$(cat "${unit#*@}.pid")" 2> /dev/null; do sleep 0.05; done; done
  fi
  if [[ $command != disable && $command != stop ]]; then
    for unit in "$@"; do start "${unit#*@}"; done
    for unit in "$@"; do until_ready "${unit#*@}"; done
  fi
}

start() { # SERVICE: as the unit says, with the host's directories
  local unit environment command
  unit=$(sed "s|%i|$1|g; s|/etc/|$HOST/etc/|g; s|/var/|$HOST/var/|g" "$UNIT")
  environment=$(sed -n 's/^Environment=//p' <<< "$unit")
  command=$(sed -n 's/^ExecStart=//p' <<< "$unit")
  # Only the log of the current process says whether it is ready, and that process may open it late.
  [ ! -e "$1.log" ] || cat "$1.log" >> "$1.earlier.log"
  : > "$1.log"
  # shellcheck disable=SC2086 # both are lists of words
  env $environment NODE_OPTIONS="${SERVICE_OPTIONS-}" setsid $command > "$1.log" 2>> errors < /dev/null &
  echo $! > "$1.pid"
}

until_ready() { # SERVICE: not one of its worker processes, which have no admin listener
  local pattern='"msg":"ready"'
  [ "$1" != gateway ] || pattern='"admin":.*"msg":"ready"'
  [ "$1" != serve ] || pattern='"name":"serve".*"msg":"ready"'
  until grep -q "$pattern" "$1.log"; do
    kill -0 "$(cat "$1.pid")" || { cat errors; return 1; }
    sleep 0.05
  done
}

try_restart() { # SERVICE, which may have ended, and may fail to start
  if kill -0 "$(cat "$1.pid")" 2> /dev/null; then systemctl stop "$1"; fi
  start "$1"
  until_ready "$1" 2> /dev/null || true
}

listeners() { # PORT
  ss --no-header --listening --tcp "sport = $1"
}

chown() { # All files belong to one user.
  :
}

crash() { # SERVICE
  kill -KILL "$(cat "$1.pid")"
  while kill -0 "$(cat "$1.pid")" 2> /dev/null; do sleep 0.05; done
}

firewall() { # add | delete, PROTOCOL PORT [HOST]: drops what that host, or any other machine, sends to the port
  local source=all
  [ -z "${4-}" ] || source=$(sed -n "s/ $4\$//p" /etc/hosts)
  # The rule that accepts packets for this machine has to come after the one that drops them.
  if [ -n "$(ip rule list priority 0)" ]; then ip rule add priority 2 table local && ip rule delete priority 0; fi
  ip rule "$1" priority 1 from "$source" iif eth0 ipproto "$([ "$2" = tcp ] && echo 6 || echo 17)" dport "$3" blackhole
}

mount_disk() { # so large that no node expects to fill it, which would fail the check
  mkdir -p var/lib/grapevine
  mount -t tmpfs -o size=1t disk var/lib/grapevine
}

fill_disk() { # leaves 4 MiB of about 70, which is less than a node's reserve
  fallocate --length 64M var/lib/grapevine/filler
  mount -o "remount,size=$(($(stat --file-system --format '(%b - %f) * %S' var/lib/grapevine) + 4194304))" var/lib/grapevine
}

free_disk() {
  mount -o remount,size=1t var/lib/grapevine
  rm var/lib/grapevine/filler
}
