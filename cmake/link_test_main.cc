// The link test of a module. Its whole archive is linked with only its declared dependencies, so a
// missing dependency causes an unresolved symbol.
int main() { return 0; }
