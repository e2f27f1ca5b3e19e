# Print an optspec for argparse to handle cmd's options that are independent of any subcommand.
function __fish_mles_global_optspecs
    string join \n config= p/port= d/domains= tls-self-signed= keys= listen= tls-cert= tls-key= public-url= shared-key-file= key-file= private-channels= e/email= c/cache= s/staging= acme-directory= acme-ca= acme-profile= acme-eab-kid= acme-eab-key-file= w/wwwroot= C/compression-cache= cors= web-header= P/proxy= r/redirect= redirect-port= listen-plain= trusted-proxy= l/limit= history-channel-bytes= history-bytes= history-file= keep= keep-bytes= archive-server= backup= replica= replicas= replica-invitation= max-message= outbox= replay-timeout= handshake-timeout= header-timeout= ping-interval= probe-timeout= stop-timeout= memory= max-sessions= f/max-pending-connections= filelimit= rate-limit= per-ip-limit= send-rate= threads= backbone= peer= peers-file= peers-url= peers-url-interval= peer-key-file= open-peering= peer-ca= peer-fingerprint= bridge= push-service= ntfy= expect= alarm-channel= log-format= problem-channel= metrics= control= check-config check-restart h/help V/version
end

function __fish_mles_needs_command
    # Figure out if the current invocation already has a command.
    set -l cmd (commandline -opc)
    set -e cmd[1]
    argparse -s (__fish_mles_global_optspecs) -- $cmd 2>/dev/null
    or return
    if set -q argv[1]
        # Also print the command, so this can be used to figure out what it is.
        echo $argv[1]
        return 1
    end
    return 0
end

function __fish_mles_using_subcommand
    set -l cmd (__fish_mles_needs_command)
    test -z "$cmd"
    and return 1
    contains -- $cmd[1] $argv
end

complete -c mles -n "__fish_mles_needs_command" -l config -d 'Read settings from a TOML file' -r
complete -c mles -n "__fish_mles_needs_command" -s p -l port -d 'TCP port [default: 8077, or 443 with --domains]' -r
complete -c mles -n "__fish_mles_needs_command" -s d -l domains -d 'Get a Let\'s Encrypt certificate for this domain' -r
complete -c mles -n "__fish_mles_needs_command" -l tls-self-signed -d 'Serve your local network under this name' -r
complete -c mles -n "__fish_mles_needs_command" -l keys -d 'Require a personal key from this key file' -r
complete -c mles -n "__fish_mles_needs_command" -l listen -d 'IP address on which the server accepts connections' -r
complete -c mles -n "__fish_mles_needs_command" -l tls-cert -d 'Certificate chain in PEM format' -r
complete -c mles -n "__fish_mles_needs_command" -l tls-key -d 'Private key of the certificate, in PEM format' -r
complete -c mles -n "__fish_mles_needs_command" -l public-url -d 'Address at which users reach the chat page, for the links of mles invite' -r
complete -c mles -n "__fish_mles_needs_command" -l shared-key-file -d 'File whose first line is the shared key, which works like one password for all clients' -r
complete -c mles -n "__fish_mles_needs_command" -l key-file -d 'Former name of --shared-key-file' -r
complete -c mles -n "__fish_mles_needs_command" -l private-channels -d 'Number of private channels that each personal key may create' -r
complete -c mles -n "__fish_mles_needs_command" -s e -l email -d 'Email address at which the certificate authority (CA) can contact you' -r
complete -c mles -n "__fish_mles_needs_command" -s c -l cache -d 'Directory in which the server stores its ACME account and certificates' -r
complete -c mles -n "__fish_mles_needs_command" -s s -l staging -d 'Use the staging environment of Let\'s Encrypt, for testing' -r
complete -c mles -n "__fish_mles_needs_command" -l acme-directory -d 'Directory URL of another CA that supports ACME (RFC 8555)' -r
complete -c mles -n "__fish_mles_needs_command" -l acme-ca -d 'CA certificates in PEM format that the server trusts when it connects to --acme-directory' -r
complete -c mles -n "__fish_mles_needs_command" -l acme-profile -d 'ACME profile of the certificate, such as shortlived' -r
complete -c mles -n "__fish_mles_needs_command" -l acme-eab-kid -d 'Key id for external account binding (EAB)' -r
complete -c mles -n "__fish_mles_needs_command" -l acme-eab-key-file -d 'File whose first line is the key for external account binding' -r
complete -c mles -n "__fish_mles_needs_command" -s w -l wwwroot -d 'Directory that contains your websites, with one subdirectory for each host name' -r
complete -c mles -n "__fish_mles_needs_command" -s C -l compression-cache -d 'Memory for caching compressed website files, in MB' -r
complete -c mles -n "__fish_mles_needs_command" -l cors -d 'Allow pages on other websites to read your website\'s files (CORS)' -r
complete -c mles -n "__fish_mles_needs_command" -l web-header -d 'Response header to send with every website file' -r
complete -c mles -n "__fish_mles_needs_command" -s P -l proxy -d 'Act as a reverse proxy for the paths under PREFIX' -r
complete -c mles -n "__fish_mles_needs_command" -s r -l redirect -d 'Also listen on port 80, and redirect browsers from HTTP to HTTPS' -r
complete -c mles -n "__fish_mles_needs_command" -l redirect-port -d 'Port on which --redirect listens' -r
complete -c mles -n "__fish_mles_needs_command" -l listen-plain -d 'Loopback address or Unix socket on which a local reverse proxy can connect without TLS' -r
complete -c mles -n "__fish_mles_needs_command" -l trusted-proxy -d 'Address or network of a reverse proxy that connects with TLS' -r
complete -c mles -n "__fish_mles_needs_command" -s l -l limit -d 'Maximum number of messages in the history of one channel' -r
complete -c mles -n "__fish_mles_needs_command" -l history-channel-bytes -d 'Maximum size of the history of one channel' -r
complete -c mles -n "__fish_mles_needs_command" -l history-bytes -d 'Maximum size of the history of all channels together' -r
complete -c mles -n "__fish_mles_needs_command" -l history-file -d 'SQLite database that keeps the history across restarts' -r
complete -c mles -n "__fish_mles_needs_command" -l keep -d 'Keep messages in an archive, so that clients can read further back than --limit' -r
complete -c mles -n "__fish_mles_needs_command" -l keep-bytes -d 'Maximum size of the archive' -r
complete -c mles -n "__fish_mles_needs_command" -l archive-server -d 'Read the archive of this server instead of storing one' -r
complete -c mles -n "__fish_mles_needs_command" -l backup -d 'Directory for a daily backup' -r
complete -c mles -n "__fish_mles_needs_command" -l replica -d 'Copy all kept channels from the peer' -r
complete -c mles -n "__fish_mles_needs_command" -l replicas -d 'File of the replicas that may copy this server\'s settings and keys' -r
complete -c mles -n "__fish_mles_needs_command" -l replica-invitation -d 'File with the invitation of this replica, from mles setup' -r
complete -c mles -n "__fish_mles_needs_command" -l max-message -d 'Maximum size of one message' -r
complete -c mles -n "__fish_mles_needs_command" -l outbox -d 'Maximum amount of data that the server queues for a slow client' -r
complete -c mles -n "__fish_mles_needs_command" -l replay-timeout -d 'Time limit for a client to read the history after it joins' -r
complete -c mles -n "__fish_mles_needs_command" -l handshake-timeout -d 'Time limit for the TLS handshake' -r
complete -c mles -n "__fish_mles_needs_command" -l header-timeout -d 'Time limit for a client to send its header (the first message) after the WebSocket upgrade' -r
complete -c mles -n "__fish_mles_needs_command" -l ping-interval -d 'Time after which the server pings a silent client' -r
complete -c mles -n "__fish_mles_needs_command" -l probe-timeout -d 'Time limit for a member to answer a ping when another client wants to join with the same name' -r
complete -c mles -n "__fish_mles_needs_command" -l stop-timeout -d 'Time limit for clients to read their queued messages when the server stops or restarts' -r
complete -c mles -n "__fish_mles_needs_command" -l memory -d 'Maximum memory of the server' -r
complete -c mles -n "__fish_mles_needs_command" -l max-sessions -d 'Maximum number of concurrent sessions' -r
complete -c mles -n "__fish_mles_needs_command" -s f -l max-pending-connections -d 'Maximum number of concurrent connections that have not joined a channel' -r
complete -c mles -n "__fish_mles_needs_command" -l filelimit -d 'Former name of --max-pending-connections' -r
complete -c mles -n "__fish_mles_needs_command" -l rate-limit -d 'Maximum number of new connections per minute from one IPv4 address or IPv6 /64 network' -r
complete -c mles -n "__fish_mles_needs_command" -l per-ip-limit -d 'Maximum number of concurrent connections from one IPv4 address or IPv6 /64 network' -r
complete -c mles -n "__fish_mles_needs_command" -l send-rate -d 'Maximum rate at which a client may send messages, bytes, or both' -r
complete -c mles -n "__fish_mles_needs_command" -l threads -d 'Number of threads that serve connections' -r
complete -c mles -n "__fish_mles_needs_command" -l backbone -d 'Valkey or Redis database through which any number of servers share their channels and history' -r
complete -c mles -n "__fish_mles_needs_command" -l peer -d 'Peer server to connect to' -r
complete -c mles -n "__fish_mles_needs_command" -l peers-file -d 'File that lists more peers, one per line' -r
complete -c mles -n "__fish_mles_needs_command" -l peers-url -d 'URL of a list of more peers, in the format of --peers-file' -r
complete -c mles -n "__fish_mles_needs_command" -l peers-url-interval -d 'Time between two fetches of --peers-url' -r
complete -c mles -n "__fish_mles_needs_command" -l peer-key-file -d 'File whose first line is the peer key' -r
complete -c mles -n "__fish_mles_needs_command" -l open-peering -d 'Accept peers without a key' -r
complete -c mles -n "__fish_mles_needs_command" -l peer-ca -d 'PEM file with the certificates of peers, or of the CAs that signed them' -r
complete -c mles -n "__fish_mles_needs_command" -l peer-fingerprint -d 'Pin that a peer prints, or SHA-256 fingerprint of its certificate' -r
complete -c mles -n "__fish_mles_needs_command" -l bridge -d 'Mles server without peering support to share channels with' -r
complete -c mles -n "__fish_mles_needs_command" -l push-service -d 'Additional push service that devices may use for notifications' -r
complete -c mles -n "__fish_mles_needs_command" -l ntfy -d 'Serve the HTTP API of ntfy at the root of this server' -r
complete -c mles -n "__fish_mles_needs_command" -l expect -d 'Publish an alarm if a channel has no message for this time' -r
complete -c mles -n "__fish_mles_needs_command" -l alarm-channel -d 'Channel that receives the alarms of --expect' -r
complete -c mles -n "__fish_mles_needs_command" -l log-format -d 'Format of the log' -r
complete -c mles -n "__fish_mles_needs_command" -l problem-channel -d 'Channel on which the server publishes each lasting problem of mles status as an alert' -r
complete -c mles -n "__fish_mles_needs_command" -l metrics -d 'Address on which the server provides Prometheus metrics, over plain HTTP at /metrics' -r
complete -c mles -n "__fish_mles_needs_command" -l control -d 'Unix socket through which commands such as mles status reach the running server' -r
complete -c mles -n "__fish_mles_needs_command" -l check-config -d 'Check the configuration and exit'
complete -c mles -n "__fish_mles_needs_command" -l check-restart -d 'Check whether this program can replace the running server, and exit'
complete -c mles -n "__fish_mles_needs_command" -s h -l help -d 'Print this help, or a summary with -h'
complete -c mles -n "__fish_mles_needs_command" -s V -l version -d 'Print version'
complete -c mles -n "__fish_mles_needs_command" -f -a "setup" -d 'Set up a closed server'
complete -c mles -n "__fish_mles_needs_command" -f -a "serve" -d 'Start the server that mles setup has made'
complete -c mles -n "__fish_mles_needs_command" -f -a "status" -d 'Check the running server'
complete -c mles -n "__fish_mles_needs_command" -f -a "restart" -d 'Restart the server without closing its port'
complete -c mles -n "__fish_mles_needs_command" -f -a "invite" -d 'Invite a person or a device'
complete -c mles -n "__fish_mles_needs_command" -f -a "keys" -d 'List who has access'
complete -c mles -n "__fish_mles_needs_command" -f -a "grant" -d 'Change the channels, permissions or limits of existing keys'
complete -c mles -n "__fish_mles_needs_command" -f -a "revoke" -d 'Revoke the keys of a person or a device'
complete -c mles -n "__fish_mles_needs_command" -f -a "talk" -d 'Chat on a channel'
complete -c mles -n "__fish_mles_needs_command" -f -a "pub" -d 'Publish to a channel'
complete -c mles -n "__fish_mles_needs_command" -f -a "sub" -d 'Subscribe to a channel and print its messages'
complete -c mles -n "__fish_mles_needs_command" -f -a "secret" -d 'Create a private channel and print its link'
complete -c mles -n "__fish_mles_needs_command" -f -a "who" -d 'List the connected clients'
complete -c mles -n "__fish_mles_needs_command" -f -a "channels" -d 'List the channels in the server\'s memory'
complete -c mles -n "__fish_mles_needs_command" -f -a "messages" -d 'List a channel\'s latest messages, and the keys that sent them'
complete -c mles -n "__fish_mles_needs_command" -f -a "kick" -d 'Disconnect clients for a while'
complete -c mles -n "__fish_mles_needs_command" -f -a "erase" -d 'Delete messages on a running server'
complete -c mles -n "__fish_mles_needs_command" -f -a "backup" -d 'Save settings, keys and messages'
complete -c mles -n "__fish_mles_needs_command" -f -a "restore" -d 'Bring a server back from a backup'
complete -c mles -n "__fish_mles_needs_command" -f -a "replica" -d 'Add or remove a replica, a continuous backup on another machine'
complete -c mles -n "__fish_mles_needs_command" -f -a "history" -d 'List, export, import, delete, back up or verify stored channels'
complete -c mles -n "__fish_mles_needs_command" -f -a "help" -d 'Print this message or the help of the given subcommand(s)'
complete -c mles -n "__fish_mles_using_subcommand setup" -s u -l name -d 'Your name in the chat' -r
complete -c mles -n "__fish_mles_using_subcommand setup" -s c -l channel -d 'Channel that your link opens' -r
complete -c mles -n "__fish_mles_using_subcommand setup" -l config -d 'Configuration file to write. You can also set MLES_CONFIG. [default: /etc/mles/mles.toml if it exists, or else ~/.local/share/mles/mles.toml]' -r -F
complete -c mles -n "__fish_mles_using_subcommand setup" -l change-address -d 'Replace the address of an existing server with DOMAIN. All keys stay valid, but users need links with the new address. Without --name, the first moderator\'s link is printed.'
complete -c mles -n "__fish_mles_using_subcommand setup" -l replica -d 'Set up a replica of another server instead. Paste the invitation from mles replica add when the command asks for it, or give it on stdin. The other server must be running.'
complete -c mles -n "__fish_mles_using_subcommand serve" -l config -d 'The server\'s configuration file. You can also set MLES_CONFIG. [default: /etc/mles/mles.toml or ~/.local/share/mles/mles.toml]' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -s p -l port -d 'TCP port [default: 8077, or 443 with --domains]' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -s d -l domains -d 'Get a Let\'s Encrypt certificate for this domain' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l tls-self-signed -d 'Serve your local network under this name' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l keys -d 'Require a personal key from this key file' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l listen -d 'IP address on which the server accepts connections' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l tls-cert -d 'Certificate chain in PEM format' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l tls-key -d 'Private key of the certificate, in PEM format' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l public-url -d 'Address at which users reach the chat page, for the links of mles invite' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l shared-key-file -d 'File whose first line is the shared key, which works like one password for all clients' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l key-file -d 'Former name of --shared-key-file' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l private-channels -d 'Number of private channels that each personal key may create' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -s e -l email -d 'Email address at which the certificate authority (CA) can contact you' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -s c -l cache -d 'Directory in which the server stores its ACME account and certificates' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -s s -l staging -d 'Use the staging environment of Let\'s Encrypt, for testing' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l acme-directory -d 'Directory URL of another CA that supports ACME (RFC 8555)' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l acme-ca -d 'CA certificates in PEM format that the server trusts when it connects to --acme-directory' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l acme-profile -d 'ACME profile of the certificate, such as shortlived' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l acme-eab-kid -d 'Key id for external account binding (EAB)' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l acme-eab-key-file -d 'File whose first line is the key for external account binding' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -s w -l wwwroot -d 'Directory that contains your websites, with one subdirectory for each host name' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -s C -l compression-cache -d 'Memory for caching compressed website files, in MB' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l cors -d 'Allow pages on other websites to read your website\'s files (CORS)' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l web-header -d 'Response header to send with every website file' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -s P -l proxy -d 'Act as a reverse proxy for the paths under PREFIX' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -s r -l redirect -d 'Also listen on port 80, and redirect browsers from HTTP to HTTPS' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l redirect-port -d 'Port on which --redirect listens' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l listen-plain -d 'Loopback address or Unix socket on which a local reverse proxy can connect without TLS' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l trusted-proxy -d 'Address or network of a reverse proxy that connects with TLS' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -s l -l limit -d 'Maximum number of messages in the history of one channel' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l history-channel-bytes -d 'Maximum size of the history of one channel' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l history-bytes -d 'Maximum size of the history of all channels together' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l history-file -d 'SQLite database that keeps the history across restarts' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l keep -d 'Keep messages in an archive, so that clients can read further back than --limit' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l keep-bytes -d 'Maximum size of the archive' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l archive-server -d 'Read the archive of this server instead of storing one' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l backup -d 'Directory for a daily backup' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l replica -d 'Copy all kept channels from the peer' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l replicas -d 'File of the replicas that may copy this server\'s settings and keys' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l replica-invitation -d 'File with the invitation of this replica, from mles setup' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l max-message -d 'Maximum size of one message' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l outbox -d 'Maximum amount of data that the server queues for a slow client' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l replay-timeout -d 'Time limit for a client to read the history after it joins' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l handshake-timeout -d 'Time limit for the TLS handshake' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l header-timeout -d 'Time limit for a client to send its header (the first message) after the WebSocket upgrade' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l ping-interval -d 'Time after which the server pings a silent client' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l probe-timeout -d 'Time limit for a member to answer a ping when another client wants to join with the same name' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l stop-timeout -d 'Time limit for clients to read their queued messages when the server stops or restarts' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l memory -d 'Maximum memory of the server' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l max-sessions -d 'Maximum number of concurrent sessions' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -s f -l max-pending-connections -d 'Maximum number of concurrent connections that have not joined a channel' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l filelimit -d 'Former name of --max-pending-connections' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l rate-limit -d 'Maximum number of new connections per minute from one IPv4 address or IPv6 /64 network' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l per-ip-limit -d 'Maximum number of concurrent connections from one IPv4 address or IPv6 /64 network' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l send-rate -d 'Maximum rate at which a client may send messages, bytes, or both' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l threads -d 'Number of threads that serve connections' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l backbone -d 'Valkey or Redis database through which any number of servers share their channels and history' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l peer -d 'Peer server to connect to' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l peers-file -d 'File that lists more peers, one per line' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l peers-url -d 'URL of a list of more peers, in the format of --peers-file' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l peers-url-interval -d 'Time between two fetches of --peers-url' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l peer-key-file -d 'File whose first line is the peer key' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l open-peering -d 'Accept peers without a key' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l peer-ca -d 'PEM file with the certificates of peers, or of the CAs that signed them' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l peer-fingerprint -d 'Pin that a peer prints, or SHA-256 fingerprint of its certificate' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l bridge -d 'Mles server without peering support to share channels with' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l push-service -d 'Additional push service that devices may use for notifications' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l ntfy -d 'Serve the HTTP API of ntfy at the root of this server' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l expect -d 'Publish an alarm if a channel has no message for this time' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l alarm-channel -d 'Channel that receives the alarms of --expect' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l log-format -d 'Format of the log' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l problem-channel -d 'Channel on which the server publishes each lasting problem of mles status as an alert' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l metrics -d 'Address on which the server provides Prometheus metrics, over plain HTTP at /metrics' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l control -d 'Unix socket through which commands such as mles status reach the running server' -r
complete -c mles -n "__fish_mles_using_subcommand serve" -l check-config -d 'Check the settings with these options, and exit'
complete -c mles -n "__fish_mles_using_subcommand status" -l config -d 'The server\'s configuration file. You can also set MLES_CONFIG. [default: /etc/mles/mles.toml or ~/.local/share/mles/mles.toml]' -r -F
complete -c mles -n "__fish_mles_using_subcommand status" -s p -l port -d 'Use the server on this port, if several servers are running' -r
complete -c mles -n "__fish_mles_using_subcommand status" -l control -d 'Use this control socket, if the server was started with --control. MLES_CONTROL also sets it' -r -F
complete -c mles -n "__fish_mles_using_subcommand status" -l json -d 'Print one JSON object per line'
complete -c mles -n "__fish_mles_using_subcommand restart" -l config -d 'The server\'s configuration file. You can also set MLES_CONFIG. [default: /etc/mles/mles.toml or ~/.local/share/mles/mles.toml]' -r -F
complete -c mles -n "__fish_mles_using_subcommand restart" -s p -l port -d 'Use the server on this port, if several servers are running' -r
complete -c mles -n "__fish_mles_using_subcommand restart" -l control -d 'Use this control socket, if the server was started with --control. MLES_CONTROL also sets it' -r -F
complete -c mles -n "__fish_mles_using_subcommand restart" -l check -d 'Only run the check'
complete -c mles -n "__fish_mles_using_subcommand restart" -l json -d 'Print one JSON object per line'
complete -c mles -n "__fish_mles_using_subcommand invite" -s c -l channel -d 'Channel that the key gives access to. For several channels, repeat the option or use commas. The link opens each named channel. \'house.*\' matches every channel that starts with "house.", and \'*\' matches all channels. In a name, write a comma as %2C and % as %25.' -r
complete -c mles -n "__fish_mles_using_subcommand invite" -l until -d 'Expiry date, such as 2027-01-31, or a time from now: 24h, 7d, 2w, 6 months, 1y. The key works until the end of that day in UTC.' -r
complete -c mles -n "__fish_mles_using_subcommand invite" -l from -d 'Hide older messages from the key. Give now, a date such as 2026-12-26 (its start in UTC), or a time such as 2026-12-26T18:00:00Z.' -r
complete -c mles -n "__fish_mles_using_subcommand invite" -l rate -d 'Limit how much the key may send, such as 10/m or 120/m,256MiB/h. With none, the server\'s default rate does not apply to the key.' -r
complete -c mles -n "__fish_mles_using_subcommand invite" -s u -l name -d 'Bind the key to this name instead of WHO. Only keys with this name can use it' -r
complete -c mles -n "__fish_mles_using_subcommand invite" -l line -d 'Replace only the key on this line of the key file' -r
complete -c mles -n "__fish_mles_using_subcommand invite" -l config -d 'The server\'s configuration file, which provides the key file and the address. You can also set MLES_CONFIG. [default: /etc/mles/mles.toml or ~/.local/share/mles/mles.toml, unless --keys is given]' -r
complete -c mles -n "__fish_mles_using_subcommand invite" -l keys -d 'Key file, if the configuration does not name one. You can also set MLES_KEYS' -r
complete -c mles -n "__fish_mles_using_subcommand invite" -l url -d 'Address of the chat page for this link. To set it for all links, use the setting public-url' -r
complete -c mles -n "__fish_mles_using_subcommand invite" -s p -l port -d 'Use the server on this port, if several servers are running' -r
complete -c mles -n "__fish_mles_using_subcommand invite" -l control -d 'Use this control socket, if the server was started with --control. MLES_CONTROL also sets it' -r -F
complete -c mles -n "__fish_mles_using_subcommand invite" -l moderate -d 'Allow the key to delete the messages of others'
complete -c mles -n "__fish_mles_using_subcommand invite" -l list -d 'Allow the key to read its channels by a prefix in a feed, such as \'house.*\'. The key then learns the names of those channels.'
complete -c mles -n "__fish_mles_using_subcommand invite" -l read -d 'Create a read-only key, for example for a display'
complete -c mles -n "__fish_mles_using_subcommand invite" -l write -d 'Create a write-only key, for example for a sensor'
complete -c mles -n "__fish_mles_using_subcommand invite" -l free-names -d 'Bind no name, for a link that a group shares. Its users choose their own names, and can write under any name that is not bound.'
complete -c mles -n "__fish_mles_using_subcommand invite" -l show -d 'Print the links of WHO\'s valid keys again, and change nothing'
complete -c mles -n "__fish_mles_using_subcommand invite" -l replace -d 'Revoke WHO\'s key, and print a new one with the same permissions and limits, for example after a lost phone. The exit status is 3 if the key file was changed, but no server has confirmed that the new link works, or a peer, a replica or the backups lack the change.'
complete -c mles -n "__fish_mles_using_subcommand keys" -l config -d 'The server\'s configuration file, which names the key file. You can also set MLES_CONFIG. [default: /etc/mles/mles.toml or ~/.local/share/mles/mles.toml, unless --keys is given]' -r
complete -c mles -n "__fish_mles_using_subcommand keys" -l keys -d 'Key file, if the configuration does not name one. You can also set MLES_KEYS' -r
complete -c mles -n "__fish_mles_using_subcommand keys" -l json -d 'Print one JSON object per line'
complete -c mles -n "__fish_mles_using_subcommand grant" -s c -l channel -d 'Channel or pattern, as for mles invite. For several, repeat the option or use commas' -r
complete -c mles -n "__fish_mles_using_subcommand grant" -l from -d 'Hide the older messages of these channels from the keys. Give now, a date such as 2026-12-26 (its start in UTC), or a time such as 2026-12-26T18:00:00Z.' -r
complete -c mles -n "__fish_mles_using_subcommand grant" -l until -d 'Set the expiry date, as for mles invite, or remove it with never. This also renews an expired key, but not a revoked one.' -r
complete -c mles -n "__fish_mles_using_subcommand grant" -l rate -d 'Set the send rate, such as 10/m or 120/m,256MiB/h. With none, the key has no limit' -r
complete -c mles -n "__fish_mles_using_subcommand grant" -l line -d 'Change only the key on this line of the key file' -r
complete -c mles -n "__fish_mles_using_subcommand grant" -l config -d 'The server\'s configuration file, which names the key file. You can also set MLES_CONFIG. [default: /etc/mles/mles.toml or ~/.local/share/mles/mles.toml, unless --keys is given]' -r
complete -c mles -n "__fish_mles_using_subcommand grant" -l keys -d 'Key file, if the configuration does not name one. You can also set MLES_KEYS' -r
complete -c mles -n "__fish_mles_using_subcommand grant" -s p -l port -d 'Use the server on this port, if several servers are running' -r
complete -c mles -n "__fish_mles_using_subcommand grant" -l control -d 'Use this control socket, if the server was started with --control. MLES_CONTROL also sets it' -r -F
complete -c mles -n "__fish_mles_using_subcommand grant" -l list -d 'Also allow the keys to read these channels by a prefix in a feed, such as \'house.*\'. The keys then learn the names of those channels.'
complete -c mles -n "__fish_mles_using_subcommand grant" -l remove -d 'Take the channels away, and close the keys\' sessions on them'
complete -c mles -n "__fish_mles_using_subcommand grant" -l read -d 'Make the keys read-only. Together with --write, allow both'
complete -c mles -n "__fish_mles_using_subcommand grant" -l write -d 'Make the keys write-only'
complete -c mles -n "__fish_mles_using_subcommand revoke" -l line -d 'Revoke only the key on this line of the key file' -r
complete -c mles -n "__fish_mles_using_subcommand revoke" -l keys -d 'Key file, if the configuration does not name one. You can also set MLES_KEYS' -r
complete -c mles -n "__fish_mles_using_subcommand revoke" -l config -d 'The server\'s configuration file. You can also set MLES_CONFIG. [default: /etc/mles/mles.toml or ~/.local/share/mles/mles.toml]' -r -F
complete -c mles -n "__fish_mles_using_subcommand revoke" -s p -l port -d 'Use the server on this port, if several servers are running' -r
complete -c mles -n "__fish_mles_using_subcommand revoke" -l control -d 'Use this control socket, if the server was started with --control. MLES_CONTROL also sets it' -r -F
complete -c mles -n "__fish_mles_using_subcommand revoke" -l json -d 'Print one JSON object per line'
complete -c mles -n "__fish_mles_using_subcommand talk" -s c -l channel -d 'Channel to join' -r
complete -c mles -n "__fish_mles_using_subcommand talk" -l key-file -d 'File whose first line is your key. You can set MLES_KEY to the key instead, but not both' -r
complete -c mles -n "__fish_mles_using_subcommand talk" -l secret-file -d 'File that contains the link or the secret of a private channel. Replaces --channel. You can set MLES_SECRET to the link or secret instead, but not both.' -r
complete -c mles -n "__fish_mles_using_subcommand talk" -l ca -d 'PEM file with the server\'s certificate, or the certificate of the CA that signed it' -r
complete -c mles -n "__fish_mles_using_subcommand talk" -l fingerprint -d 'Pin that the server prints, or SHA-256 fingerprint of its certificate' -r
complete -c mles -n "__fish_mles_using_subcommand talk" -s u -l name -d 'Your name. By default, the key\'s name or your login name, plus -2, -3 … if it is in use' -r
complete -c mles -n "__fish_mles_using_subcommand talk" -l insecure -d 'Accept any certificate. Anyone on the network path can then read and change messages'
complete -c mles -n "__fish_mles_using_subcommand talk" -l retry -d 'Keep trying if the first connection attempt fails'
complete -c mles -n "__fish_mles_using_subcommand talk" -l plain -d 'Send and print messages unchanged, without names'
complete -c mles -n "__fish_mles_using_subcommand pub" -s c -l channel -d 'Channel to join' -r
complete -c mles -n "__fish_mles_using_subcommand pub" -l key-file -d 'File whose first line is your key. You can set MLES_KEY to the key instead, but not both' -r
complete -c mles -n "__fish_mles_using_subcommand pub" -l secret-file -d 'File that contains the link or the secret of a private channel. Replaces --channel. You can set MLES_SECRET to the link or secret instead, but not both.' -r
complete -c mles -n "__fish_mles_using_subcommand pub" -l ca -d 'PEM file with the server\'s certificate, or the certificate of the CA that signed it' -r
complete -c mles -n "__fish_mles_using_subcommand pub" -l fingerprint -d 'Pin that the server prints, or SHA-256 fingerprint of its certificate' -r
complete -c mles -n "__fish_mles_using_subcommand pub" -s u -l name -d 'Sender\'s name. By default, the key\'s name or USER@HOST, plus -2, -3 … if it is in use' -r
complete -c mles -n "__fish_mles_using_subcommand pub" -s m -l message -d 'Send this message, which may begin with a hyphen' -r
complete -c mles -n "__fish_mles_using_subcommand pub" -s f -l file -d 'Send a file as one message. UTF-8 text is sent as text. Members receive any other content as an image or a named file.' -r
complete -c mles -n "__fish_mles_using_subcommand pub" -l filename -d 'Send the message as a file with this name, even if it is text' -r
complete -c mles -n "__fish_mles_using_subcommand pub" -l title -d 'Give the message a title' -r
complete -c mles -n "__fish_mles_using_subcommand pub" -l priority -d 'Priority: min, low, default, high or urgent. Devices get no notification for min and low, and an immediate one for high and urgent.' -r
complete -c mles -n "__fish_mles_using_subcommand pub" -l tags -d 'Label the message with up to 10 tags, separated by commas' -r
complete -c mles -n "__fish_mles_using_subcommand pub" -l click -d 'Add a link to the message' -r
complete -c mles -n "__fish_mles_using_subcommand pub" -l caption -d 'Send this text together with the file of --file or --filename' -r
complete -c mles -n "__fish_mles_using_subcommand pub" -l timeout -d 'Give up if the server is unreachable for this long, or has not accepted every message this long after the end of the input. The time restarts while a slow upload makes progress. Give seconds, or use ms, s, m or h, from 10ms to 24h. You can also set MLES_TIMEOUT. [default: no limit]' -r
complete -c mles -n "__fish_mles_using_subcommand pub" -l insecure -d 'Accept any certificate. Anyone on the network path can then read and change messages'
complete -c mles -n "__fish_mles_using_subcommand pub" -l retry -d 'Keep trying if the first connection attempt fails'
complete -c mles -n "__fish_mles_using_subcommand pub" -l names -d 'Start each message with the sender\'s name: "backup: done"'
complete -c mles -n "__fish_mles_using_subcommand pub" -s l -l lines -d 'Send each line of stdin as a message, without the line ending'
complete -c mles -n "__fish_mles_using_subcommand pub" -s b -l binary -d 'Send exactly these bytes as binary messages. Text must be UTF-8'
complete -c mles -n "__fish_mles_using_subcommand sub" -s c -l channel -d 'Channel to join' -r
complete -c mles -n "__fish_mles_using_subcommand sub" -l key-file -d 'File whose first line is your key. You can set MLES_KEY to the key instead, but not both' -r
complete -c mles -n "__fish_mles_using_subcommand sub" -l secret-file -d 'File that contains the link or the secret of a private channel. Replaces --channel. You can set MLES_SECRET to the link or secret instead, but not both.' -r
complete -c mles -n "__fish_mles_using_subcommand sub" -l ca -d 'PEM file with the server\'s certificate, or the certificate of the CA that signed it' -r
complete -c mles -n "__fish_mles_using_subcommand sub" -l fingerprint -d 'Pin that the server prints, or SHA-256 fingerprint of its certificate' -r
complete -c mles -n "__fish_mles_using_subcommand sub" -s u -l name -d 'Your name. By default, the key\'s name or USER@HOST, plus -2, -3 … if it is in use' -r
complete -c mles -n "__fish_mles_using_subcommand sub" -l feed -d 'Read several channels over one connection, in place of --channel.' -r
complete -c mles -n "__fish_mles_using_subcommand sub" -l timeout -d 'Exit after this time. Give seconds, or use ms, s, m or h, from 10ms to 24h. The command fails if the server never admitted it, or if --history or --count is still incomplete.' -r
complete -c mles -n "__fish_mles_using_subcommand sub" -s n -l count -d 'Exit after this many messages' -r
complete -c mles -n "__fish_mles_using_subcommand sub" -l last -d 'Start with the newest N messages. --last 1 --history prints the latest value and exits' -r
complete -c mles -n "__fish_mles_using_subcommand sub" -l since -d 'Start with the messages since this time. Give an age (30m, 1h30m, 7d, 2w), a date (2026-12-24), or a time (2026-12-24T18:00). Times are local unless they have Z or an offset.' -r
complete -c mles -n "__fish_mles_using_subcommand sub" -l state-file -d 'Record in this file how far the channel was printed, and continue there in the next run. The first run starts with the oldest stored message, unless you give --last, --since or --live. On a private channel, --live also skips messages that are over five minutes old, and the exit status is then 3.' -r
complete -c mles -n "__fish_mles_using_subcommand sub" -l insecure -d 'Accept any certificate. Anyone on the network path can then read and change messages'
complete -c mles -n "__fish_mles_using_subcommand sub" -l retry -d 'Keep trying if the first connection attempt fails'
complete -c mles -n "__fish_mles_using_subcommand sub" -l history -d 'Print the history and exit'
complete -c mles -n "__fish_mles_using_subcommand sub" -l raw -d 'Print the bytes of the messages without separators'
complete -c mles -n "__fish_mles_using_subcommand sub" -l json -d 'Print one JSON object per line. The fields are kind ("text", "binary" or "joined"), payload or base64, replay (true for the history), uid (the sender), time, id and sent.'
complete -c mles -n "__fish_mles_using_subcommand sub" -l names -d 'With --json: move the sender\'s name from the payload ("alice: hello") to "name"'
complete -c mles -n "__fish_mles_using_subcommand sub" -l live -d 'Skip the history. If the server does not mark the end of the history, mles sub treats the first short pause as the end.'
complete -c mles -n "__fish_mles_using_subcommand secret" -l title -d 'Title of the channel. The title is part of the link, and is never sent to the server' -r
complete -c mles -n "__fish_mles_using_subcommand secret" -l secret-file -d 'Read the secret from this file instead of creating a new secret' -r
complete -c mles -n "__fish_mles_using_subcommand who" -l name -d 'Select clients with this name. Codes such as \\u{200b} are accepted' -r
complete -c mles -n "__fish_mles_using_subcommand who" -l address -d 'Select clients with this IP address, or in a network such as 2001:db8::/64' -r
complete -c mles -n "__fish_mles_using_subcommand who" -s c -l channel -d 'Select clients on this channel' -r
complete -c mles -n "__fish_mles_using_subcommand who" -l config -d 'The server\'s configuration file. You can also set MLES_CONFIG. [default: /etc/mles/mles.toml or ~/.local/share/mles/mles.toml]' -r -F
complete -c mles -n "__fish_mles_using_subcommand who" -s p -l port -d 'Use the server on this port, if several servers are running' -r
complete -c mles -n "__fish_mles_using_subcommand who" -l control -d 'Use this control socket, if the server was started with --control. MLES_CONTROL also sets it' -r -F
complete -c mles -n "__fish_mles_using_subcommand who" -l json -d 'Print one JSON object per line'
complete -c mles -n "__fish_mles_using_subcommand channels" -l config -d 'The server\'s configuration file. You can also set MLES_CONFIG. [default: /etc/mles/mles.toml or ~/.local/share/mles/mles.toml]' -r -F
complete -c mles -n "__fish_mles_using_subcommand channels" -s p -l port -d 'Use the server on this port, if several servers are running' -r
complete -c mles -n "__fish_mles_using_subcommand channels" -l control -d 'Use this control socket, if the server was started with --control. MLES_CONTROL also sets it' -r -F
complete -c mles -n "__fish_mles_using_subcommand channels" -l json -d 'Print one JSON object per line'
complete -c mles -n "__fish_mles_using_subcommand messages" -l name -d 'Select messages that were sent under this name. Codes such as \\u{200b} are accepted' -r
complete -c mles -n "__fish_mles_using_subcommand messages" -s c -l channel -d 'The channel whose messages are listed' -r
complete -c mles -n "__fish_mles_using_subcommand messages" -l last -d 'The number of messages, at most 1000' -r
complete -c mles -n "__fish_mles_using_subcommand messages" -l config -d 'The server\'s configuration file. You can also set MLES_CONFIG. [default: /etc/mles/mles.toml or ~/.local/share/mles/mles.toml]' -r -F
complete -c mles -n "__fish_mles_using_subcommand messages" -s p -l port -d 'Use the server on this port, if several servers are running' -r
complete -c mles -n "__fish_mles_using_subcommand messages" -l control -d 'Use this control socket, if the server was started with --control. MLES_CONTROL also sets it' -r -F
complete -c mles -n "__fish_mles_using_subcommand messages" -l json -d 'Print one JSON object per line'
complete -c mles -n "__fish_mles_using_subcommand kick" -l name -d 'Select clients with this name. Codes such as \\u{200b} are accepted' -r
complete -c mles -n "__fish_mles_using_subcommand kick" -l address -d 'Select clients with this IP address, or in a network such as 2001:db8::/64' -r
complete -c mles -n "__fish_mles_using_subcommand kick" -s c -l channel -d 'Select clients on this channel' -r
complete -c mles -n "__fish_mles_using_subcommand kick" -l for -d 'Block the clients for this time, such as 30s, 2h or 7d. With 0, only close their sessions' -r
complete -c mles -n "__fish_mles_using_subcommand kick" -l config -d 'The server\'s configuration file. You can also set MLES_CONFIG. [default: /etc/mles/mles.toml or ~/.local/share/mles/mles.toml]' -r -F
complete -c mles -n "__fish_mles_using_subcommand kick" -s p -l port -d 'Use the server on this port, if several servers are running' -r
complete -c mles -n "__fish_mles_using_subcommand kick" -l control -d 'Use this control socket, if the server was started with --control. MLES_CONTROL also sets it' -r -F
complete -c mles -n "__fish_mles_using_subcommand kick" -l lift -d 'End the blocks that have all given conditions. Without conditions, end all blocks'
complete -c mles -n "__fish_mles_using_subcommand kick" -l json -d 'Print one JSON object per line'
complete -c mles -n "__fish_mles_using_subcommand erase" -l name -d 'Select messages that were sent under this name' -r
complete -c mles -n "__fish_mles_using_subcommand erase" -s c -l channel -d 'Select messages on this channel' -r
complete -c mles -n "__fish_mles_using_subcommand erase" -l id -d 'Select the message with this ID, together with its original and its edits. This option requires --channel' -r
complete -c mles -n "__fish_mles_using_subcommand erase" -l since -d 'Select messages since this time: 30m, 1h, 7d, 2027-01-31 (UTC) or 2027-01-31T14:00:00Z' -r
complete -c mles -n "__fish_mles_using_subcommand erase" -l before -d 'Select messages that are older than this time, which is written as for --since' -r
complete -c mles -n "__fish_mles_using_subcommand erase" -l address -d 'Not supported, because the server does not store the address of a message' -r
complete -c mles -n "__fish_mles_using_subcommand erase" -l config -d 'The server\'s configuration file. You can also set MLES_CONFIG. [default: /etc/mles/mles.toml or ~/.local/share/mles/mles.toml]' -r -F
complete -c mles -n "__fish_mles_using_subcommand erase" -s p -l port -d 'Use the server on this port, if several servers are running' -r
complete -c mles -n "__fish_mles_using_subcommand erase" -l control -d 'Use this control socket, if the server was started with --control. MLES_CONTROL also sets it' -r -F
complete -c mles -n "__fish_mles_using_subcommand erase" -l no-rewrite -d 'Do not rewrite the history file. This is faster and needs little disk space, but the file does not shrink, and deleted text can remain in it'
complete -c mles -n "__fish_mles_using_subcommand erase" -l rewrite-only -d 'Delete no message, but rewrite the history file. This removes the text of messages that were deleted or have expired earlier'
complete -c mles -n "__fish_mles_using_subcommand erase" -s y -l yes -d 'Do not ask for confirmation'
complete -c mles -n "__fish_mles_using_subcommand erase" -l json -d 'Print the result as a JSON object'
complete -c mles -n "__fish_mles_using_subcommand backup" -l config -d 'The server\'s configuration file. You can also set MLES_CONFIG. [default: that of the running server, /etc/mles/mles.toml or ~/.local/share/mles/mles.toml]' -r -F
complete -c mles -n "__fish_mles_using_subcommand backup" -s p -l port -d 'Use the server on this port, if several servers are running' -r
complete -c mles -n "__fish_mles_using_subcommand backup" -l control -d 'Use this control socket, if the server was started with --control. MLES_CONTROL also sets it' -r -F
complete -c mles -n "__fish_mles_using_subcommand backup" -l daily -d 'Used by the server for its daily backup'
complete -c mles -n "__fish_mles_using_subcommand restore" -l config -d 'Where the server\'s configuration file belongs. You can also set MLES_CONFIG. [default: /etc/mles/mles.toml or ~/.local/share/mles/mles.toml]' -r -F
complete -c mles -n "__fish_mles_using_subcommand restore" -l take-over -d 'Make this invited replica the main server. This needs no backup and no second copy of the archive'
complete -c mles -n "__fish_mles_using_subcommand restore" -l keep-keys -d 'Use the keys of this machine, even if those of the backup may be newer'
complete -c mles -n "__fish_mles_using_subcommand restore" -l revive-keys -d 'Use the keys of the backup, even those that you have revoked on this machine since'
complete -c mles -n "__fish_mles_using_subcommand restore" -l revive-messages -d 'Also restore the messages that were deleted after the backup'
complete -c mles -n "__fish_mles_using_subcommand restore" -l allow-damage -d 'If the backup itself is damaged, restore what is readable'
complete -c mles -n "__fish_mles_using_subcommand replica" -l url -d 'Address at which a new replica reaches this server. [default: the address in users\' links]' -r
complete -c mles -n "__fish_mles_using_subcommand replica" -l config -d 'The server\'s configuration file. You can also set MLES_CONFIG. [default: /etc/mles/mles.toml or ~/.local/share/mles/mles.toml]' -r -F
complete -c mles -n "__fish_mles_using_subcommand history" -l export -d 'Print the messages of this channel, one JSON object per line. \'house.*\' selects every channel that starts with "house.", and \'*\' selects all channels' -r
complete -c mles -n "__fish_mles_using_subcommand history" -l files -d 'With --export: save the channel\'s photos and files in this directory instead. Existing files are never replaced, so you can repeat the command to add new files' -r -F
complete -c mles -n "__fish_mles_using_subcommand history" -l import -d 'Add the messages of an export to the archive of a stopped server. Give - to read stdin. A line needs the fields channel, uid, time and payload. The exit status is 1 if a line is invalid, in which case nothing is imported, or if keep or keep-bytes has dropped messages' -r -F
complete -c mles -n "__fish_mles_using_subcommand history" -l forget -d 'Delete the messages of this channel' -r
complete -c mles -n "__fish_mles_using_subcommand history" -l backup -d 'Copy the whole history to this new file, which only you can read. The copy gets this name when it is complete and verified' -r -F
complete -c mles -n "__fish_mles_using_subcommand history" -l check -d 'Verify the file or backup, with every message and payload file. The exit status is 1 if anything is damaged or missing'
complete -c mles -n "__fish_mles_using_subcommand help; and not __fish_seen_subcommand_from setup serve status restart invite keys grant revoke talk pub sub secret who channels messages kick erase backup restore replica history help" -f -a "setup" -d 'Set up a closed server'
complete -c mles -n "__fish_mles_using_subcommand help; and not __fish_seen_subcommand_from setup serve status restart invite keys grant revoke talk pub sub secret who channels messages kick erase backup restore replica history help" -f -a "serve" -d 'Start the server that mles setup has made'
complete -c mles -n "__fish_mles_using_subcommand help; and not __fish_seen_subcommand_from setup serve status restart invite keys grant revoke talk pub sub secret who channels messages kick erase backup restore replica history help" -f -a "status" -d 'Check the running server'
complete -c mles -n "__fish_mles_using_subcommand help; and not __fish_seen_subcommand_from setup serve status restart invite keys grant revoke talk pub sub secret who channels messages kick erase backup restore replica history help" -f -a "restart" -d 'Restart the server without closing its port'
complete -c mles -n "__fish_mles_using_subcommand help; and not __fish_seen_subcommand_from setup serve status restart invite keys grant revoke talk pub sub secret who channels messages kick erase backup restore replica history help" -f -a "invite" -d 'Invite a person or a device'
complete -c mles -n "__fish_mles_using_subcommand help; and not __fish_seen_subcommand_from setup serve status restart invite keys grant revoke talk pub sub secret who channels messages kick erase backup restore replica history help" -f -a "keys" -d 'List who has access'
complete -c mles -n "__fish_mles_using_subcommand help; and not __fish_seen_subcommand_from setup serve status restart invite keys grant revoke talk pub sub secret who channels messages kick erase backup restore replica history help" -f -a "grant" -d 'Change the channels, permissions or limits of existing keys'
complete -c mles -n "__fish_mles_using_subcommand help; and not __fish_seen_subcommand_from setup serve status restart invite keys grant revoke talk pub sub secret who channels messages kick erase backup restore replica history help" -f -a "revoke" -d 'Revoke the keys of a person or a device'
complete -c mles -n "__fish_mles_using_subcommand help; and not __fish_seen_subcommand_from setup serve status restart invite keys grant revoke talk pub sub secret who channels messages kick erase backup restore replica history help" -f -a "talk" -d 'Chat on a channel'
complete -c mles -n "__fish_mles_using_subcommand help; and not __fish_seen_subcommand_from setup serve status restart invite keys grant revoke talk pub sub secret who channels messages kick erase backup restore replica history help" -f -a "pub" -d 'Publish to a channel'
complete -c mles -n "__fish_mles_using_subcommand help; and not __fish_seen_subcommand_from setup serve status restart invite keys grant revoke talk pub sub secret who channels messages kick erase backup restore replica history help" -f -a "sub" -d 'Subscribe to a channel and print its messages'
complete -c mles -n "__fish_mles_using_subcommand help; and not __fish_seen_subcommand_from setup serve status restart invite keys grant revoke talk pub sub secret who channels messages kick erase backup restore replica history help" -f -a "secret" -d 'Create a private channel and print its link'
complete -c mles -n "__fish_mles_using_subcommand help; and not __fish_seen_subcommand_from setup serve status restart invite keys grant revoke talk pub sub secret who channels messages kick erase backup restore replica history help" -f -a "who" -d 'List the connected clients'
complete -c mles -n "__fish_mles_using_subcommand help; and not __fish_seen_subcommand_from setup serve status restart invite keys grant revoke talk pub sub secret who channels messages kick erase backup restore replica history help" -f -a "channels" -d 'List the channels in the server\'s memory'
complete -c mles -n "__fish_mles_using_subcommand help; and not __fish_seen_subcommand_from setup serve status restart invite keys grant revoke talk pub sub secret who channels messages kick erase backup restore replica history help" -f -a "messages" -d 'List a channel\'s latest messages, and the keys that sent them'
complete -c mles -n "__fish_mles_using_subcommand help; and not __fish_seen_subcommand_from setup serve status restart invite keys grant revoke talk pub sub secret who channels messages kick erase backup restore replica history help" -f -a "kick" -d 'Disconnect clients for a while'
complete -c mles -n "__fish_mles_using_subcommand help; and not __fish_seen_subcommand_from setup serve status restart invite keys grant revoke talk pub sub secret who channels messages kick erase backup restore replica history help" -f -a "erase" -d 'Delete messages on a running server'
complete -c mles -n "__fish_mles_using_subcommand help; and not __fish_seen_subcommand_from setup serve status restart invite keys grant revoke talk pub sub secret who channels messages kick erase backup restore replica history help" -f -a "backup" -d 'Save settings, keys and messages'
complete -c mles -n "__fish_mles_using_subcommand help; and not __fish_seen_subcommand_from setup serve status restart invite keys grant revoke talk pub sub secret who channels messages kick erase backup restore replica history help" -f -a "restore" -d 'Bring a server back from a backup'
complete -c mles -n "__fish_mles_using_subcommand help; and not __fish_seen_subcommand_from setup serve status restart invite keys grant revoke talk pub sub secret who channels messages kick erase backup restore replica history help" -f -a "replica" -d 'Add or remove a replica, a continuous backup on another machine'
complete -c mles -n "__fish_mles_using_subcommand help; and not __fish_seen_subcommand_from setup serve status restart invite keys grant revoke talk pub sub secret who channels messages kick erase backup restore replica history help" -f -a "history" -d 'List, export, import, delete, back up or verify stored channels'
complete -c mles -n "__fish_mles_using_subcommand help; and not __fish_seen_subcommand_from setup serve status restart invite keys grant revoke talk pub sub secret who channels messages kick erase backup restore replica history help" -f -a "help" -d 'Print this message or the help of the given subcommand(s)'
