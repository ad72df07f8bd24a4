"""The CPU architecture of a Linux program, from its ELF header."""

# ELF machine numbers and their Go architecture names.
_ELF_ARCHITECTURES = {
    3: "386",
    22: "s390x",
    40: "arm",
    62: "amd64",
    183: "arm64",
    243: "riscv64",
    258: "loong64",
}
_EM_PPC64 = 21
_ELF_MAGIC = b"\x7fELF"
_MACHINE_FIELD = slice(18, 20)
_BYTE_ORDER_OFFSET = 5
_LITTLE_ENDIAN = 1
HEADER_BYTES = _MACHINE_FIELD.stop


def parse_elf_architecture(header: bytes) -> str:
    """Return the architecture in an ELF header, or "" if it is not recognized."""
    if not header.startswith(_ELF_MAGIC) or len(header) < _MACHINE_FIELD.stop:
        return ""
    is_little = header[_BYTE_ORDER_OFFSET] == _LITTLE_ENDIAN
    number = int.from_bytes(header[_MACHINE_FIELD], "little" if is_little else "big")
    if number == _EM_PPC64:
        return "ppc64le" if is_little else "ppc64"
    return _ELF_ARCHITECTURES.get(number, "")
