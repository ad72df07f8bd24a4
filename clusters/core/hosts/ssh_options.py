"""The options of OpenSSH's client, by what they mean for the address of a host."""

# Keywords are in lowercase, since ssh ignores their case.
KEYWORD_OF_FLAG = {"p": "port", "l": "user", "i": "identityfile", "J": "proxyjump"}
FLAGS_WITH_VALUE = frozenset("BbcDEeFIiJLlmOoPpQRSWw")
USED_KEYWORDS = frozenset({*KEYWORD_OF_FLAG.values(), "hostname", "proxycommand"})

# These change neither the server, nor the route to it, nor the user.
IGNORED_FLAGS = frozenset("246AaCcDEefGgKkLMmNnqRsTtvXxYy")
_IGNORED_LISTS = """
    globalknownhostsfile ipqos localcommand localforward rekeylimit remotecommand
    remoteforward sendenv setenv userknownhostsfile
"""
_IGNORED_VALUES = """
    addkeystoagent addressfamily batchmode challengeresponseauthentication checkhostip
    ciphers clearallforwardings compression connectionattempts connecttimeout
    controlmaster controlpath controlpersist dynamicforward escapechar
    exitonforwardfailure fingerprinthash forwardagent forwardx11 forwardx11trusted
    gatewayports gssapiauthentication gssapidelegatecredentials hashknownhosts
    hostkeyalgorithms hostkeyalias identitiesonly identityagent ignoreunknown
    kbdinteractiveauthentication kexalgorithms loglevel macs numberofpasswordprompts
    passwordauthentication permitlocalcommand preferredauthentications protocol
    pubkeyacceptedalgorithms pubkeyacceptedkeytypes pubkeyauthentication requesttty
    serveralivecountmax serveraliveinterval sessiontype stricthostkeychecking
    tcpkeepalive updatehostkeys usekeychain verifyhostkeydns visualhostkey
"""
IGNORED_KEYWORDS = frozenset((_IGNORED_LISTS + _IGNORED_VALUES).split())
KEYWORDS_WITH_LISTS = frozenset({"host", "proxycommand", *_IGNORED_LISTS.split()})
KEYWORDS = USED_KEYWORDS | IGNORED_KEYWORDS | {"host", "match", "include"}
