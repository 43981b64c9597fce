/** The text of `vedette-cli --help`. */

export const USAGE = `Usage: vedette-cli [OPTIONS] [--] [command [argument ...]]

Sends a command and prints the reply. Without a command it reads commands from the terminal or from a pipe.

Connection:
  -h <host>            server (127.0.0.1)
  -p <port>            port (6379)
  -s <path>            Unix socket, instead of host and port
  -u <uri>             redis://user:password@host:port/database; rediss:// for TLS
  -t <seconds>         connect and reply timeout, such as 2 or 0.5 (0: none)
  -n <database>        database number
  -a, --pass, --password <secret>  password; prefer VEDETTE_PASSWORD, REDISCLI_AUTH, --password-file <file>
                       or VEDETTE_PASSWORD_FILE
  --user <name>        ACL user
  --sentinel-user <name>, --sentinel-password <secret>, --sentinel-password-file <file>  a second login, tried if the
                       first is absent or refused; prefer VEDETTE_SENTINEL_PASSWORD
  --askpass            ask for the password
  --no-auth-warning    no warning about a password on the command line
  -2, -3               protocol version (2)
  -c                   follow cluster redirections

TLS, with files in PEM format:
  --tls                connect with TLS; the other options have no effect without it
  --cacert <file>      CA certificates to trust (the system's); --cacertdir <dir>: a directory of them
                       VEDETTE_CLIENT_CACERT stands for --tls --cacert <file>
  --cert <file>, --key <file>  certificate and private key of this client
  --sni <name>         server name to send (SNI) and to verify
  --tls-expected-peer-name <names>  the certificate needs one of these names instead of the host's
  --no-verify-hostname  accept a certificate from a trusted CA for any name
  --insecure           do not verify the server's certificate
  --tls-ciphers <list>, --tls-ciphersuites <list>  ciphers up to TLS 1.2, and of TLS 1.3

Clusters:
  --cluster <subcommand> ...  create, check, info, fix, reshard, rebalance, add-node, del-node, call, set-timeout,
                       import, backup; see --cluster help

Commands:
  -r <count>           send the command this many times; negative: forever
  -i <seconds>         wait this long between repetitions
  -x                   standard input is the last argument
  -X <tag>             standard input replaces the argument <tag>
  --quoted-input       arguments are quoted strings with escapes: '"a\\x00b"'

Modes, instead of a command:
  --scan               print the names of all keys; --pattern <glob>, --quoted-pattern <glob>, --count <n>
  --bigkeys, --memkeys the largest keys by elements, by memory (--memkeys-samples <n>); --pattern, --count
  --hotkeys            the most used keys, with maxmemory-policy *lfu; --pattern, --count
  --stat               a line of statistics every second (-i)
  --latency            measure PING; --latency-history: a new line every 15 seconds (-i); --latency-dist: in colors
                       (--mono: grays)
  --intrinsic-latency <seconds>  measure this machine's intrinsic latency
  --lru-test <keys>    simulate a cache where 20 percent of the keys get 80 percent of the requests
  --pipe               send RESP from standard input; --pipe-timeout <seconds> (30; 0: no timeout)
  --rdb <file>         save a snapshot (-: to standard output); --functions-rdb <file>: of the functions only
  --replica, --slave   print the replication stream of the master
  --eval <file> key ... , argument ...  run a Lua script

Output:
  --raw, --no-raw      replies as they are (if standard output is not a terminal), or with types and quotes
  --csv, --json        as CSV, as JSON (RESP3 unless -2 is given)
  --quoted-json        as JSON with non-ASCII bytes escaped
  -d <text>            separator of the elements of a raw reply (newline)
  -D <text>            text after each raw reply (newline)
  --show-pushes <y|n>  print RESP3 pushes outside of replies (default on a terminal)
  -e                   print an error reply to standard error and exit with status 1

  --help, --version
`;
